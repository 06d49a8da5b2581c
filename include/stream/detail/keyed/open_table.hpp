// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "cell_maps.hpp"
#include "growth_meter.hpp"
#include "key_codec.hpp"
#include "key_window.hpp"
#include "state_core.hpp"
#include "table_schema.hpp"
#include "value_codec.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <unordered_map>
#include <utility>
#include <vector>

namespace joinery::stream::detail::keyed {

template <class Table>
struct committed_reads;

/// A table's entries that have changed since the last seal, as typed values, over the sealed ones.
///
/// Invariant  a key has a cell, or hides a sealed entry as erased, or neither. In an ordered table
///            all sealed entries below the group's floor are erased.
/// Cost       a key is looked up and decoded at its first change in an epoch, and encoded at the
///            seal.
template <class Key, class Value, bool IsOrdered>
class open_table final : public open_layer {
public:
    using key_type = Key;
    using value_type = Value;

    /// For a user that visits a group's keys a few at a time. It lasts until the next restore.
    struct rotation {
        std::string position;
        std::size_t added = 0; ///< keys since the last visit
    };

    open_table(state_core& core, std::uint8_t id)
        : core_(core),
          schema_(core, id),
          prefix_(1, static_cast<char>(id)),
          end_(1, static_cast<char>(id + 1)) {}

    /// A restore empties the table in the groups for which this holds, whatever its stored type.
    std::function<bool(std::uint32_t group)> is_obsolete;

    /// The bytes of a key, or of its first part. They hold until the next call.
    template <class Part = Key>
    const std::string& encode(key_view<Part> key) {
        key_ = prefix_;
        key_codec<Part>::put(key_, key, std::is_same_v<Part, Key>);
        if (key_.size() - 1 > max_key_bytes)
            throw std::length_error("keyed_state: a key of " + schema_.name() + " exceeds 64 KiB");
        return key_;
    }
    static Key decode(std::string_view key) {
        key.remove_prefix(1);
        return key_codec<Key>::take(key, true);
    }
    const std::string& begin_of_keys() const { return prefix_; }
    const std::string& end_of_keys() const { return end_; }

    /// The value if it has changed in this epoch, or null.
    const Value* find_changed(std::uint32_t group, const std::string& key) {
        const cell* found = slot_of(group).cells.find(key);
        return found != nullptr ? &found->value : nullptr;
    }
    /// The bytes of a value that has not. They hold until the next call to any table.
    std::optional<std::string_view> find_sealed(std::uint32_t group, const std::string& key) {
        slot& own = slot_of(group);
        if (own.erased.contains(key)) return std::nullopt;
        const std::optional<std::string_view> bytes = sealed(own, key);
        own.last_read.key = key;
        own.last_read.size = bytes ? size_of({key, *bytes}) : 0;
        return bytes;
    }
    bool contains(std::uint32_t group, const std::string& key) {
        return find_changed(group, key) != nullptr || find_sealed(group, key);
    }
    std::optional<Value> find(std::uint32_t group, const std::string& key) {
        if (const Value* changed = find_changed(group, key)) return *changed;
        const auto bytes = find_sealed(group, key);
        if (!bytes) return std::nullopt;
        return decoded(slot_of(group), key, *bytes).value;
    }
    /// Whether the value has fields of a newer program beside it.
    bool has_unknown_fields(std::uint32_t group, const std::string& key) {
        if constexpr (std::is_same_v<typename codec::unknown, wire::unknown_members>) {
            slot& entries = slot_of(group);
            if (!entries.catalog.has_unknown_fields) return false;
            if (const cell* changed = entries.cells.find(key)) return !changed->unknown.empty();
            const auto bytes = find_sealed(group, key);
            return bytes && !decoded(entries, key, *bytes).unknown.empty();
        }
        return false;
    }
    /// The value for a change, and whether it is new.
    std::pair<Value&, bool> open(std::uint32_t group, const std::string& key) {
        slot& own = slot_of(group);
        before_change(group, key);
        if (cell* found = own.cells.find(key)) return {watch(*found), false};

        const auto erased = own.erased.extract(key);
        const bool is_absent = erased || (own.last_read.size == 0 && own.last_read.key == key);
        const auto bytes = is_absent ? std::nullopt : sealed(own, key);
        cell made =
            bytes ? decoded(own, key, *bytes) : cell{.sealed_size = erased ? erased.mapped() : 0};
        core_.open_memory += cell_memory + (bytes ? made.sealed_size : key.size());
        if (bytes) made.account = growth_.account_for(bytes->size(), made.unknown);
        if (bytes && core_.is_large(bytes->size()))
            core_.on_decoded(growth_.measure_decoded(made.value, made.account));
        return {watch(own.cells.add(key, std::move(made))), !bytes};
    }
    bool erase(std::uint32_t group, const std::string& key) {
        slot& own = slot_of(group);
        before_change(group, key);
        std::size_t sealed_size = 0;
        if (const cell* changed = own.cells.find(key)) {
            sealed_size = changed->sealed_size;
            growth_.release(changed->account);
            own.cells.erase(key);
            core_.open_memory -= (std::min)(cell_memory + key.size(), core_.open_memory);
        } else {
            growth_.settle();
            if (own.erased.contains(key)) return false;
            if (own.last_read.key != key) find_sealed(group, key);
            sealed_size = own.last_read.size;
            if (sealed_size == 0) return false;
        }
        if (sealed_size != 0) {
            own.erased.emplace(key, sealed_size);
            core_.open_memory += node_memory + key.size();
        }
        return true;
    }

    /// The least key from `from` to before `to`.
    std::optional<std::string> first(std::uint32_t group, std::string_view from,
                                     std::string_view to) {
        slot& own = slot_of(group);
        const std::string* changed = own.cells.first(from);
        const bool has_changed = changed != nullptr && *changed < to;
        const std::string_view limit = has_changed ? *changed : to;
        if (own.floor < limit && from < limit)
            if (std::string key = first_sealed(own, from, to); key < limit) return key;
        return has_changed ? std::optional(*changed) : std::nullopt;
    }
    rotation& rotation_of(std::uint32_t group) { return slot_of(group).visits; }

    // These two see no change since the last commit.
    std::optional<Value> find_committed(std::uint32_t group, const std::string& key) {
        const slot& entries = unwatched_slot_of(group);
        const auto bytes = core_.guarded([&] { return entries.group.find_committed(key); });
        if (!bytes) return std::nullopt;
        return decoded(entries, key, *bytes).value;
    }
    std::vector<std::pair<Key, Value>> scan_committed(std::uint32_t group, std::string_view from,
                                                      std::string_view to, std::size_t limit) {
        const slot& entries = unwatched_slot_of(group);
        // Decoding may call the store, which a visitor must not.
        std::vector<std::pair<std::string, std::string>> found;
        const auto collect = [&](const record& each) {
            found.emplace_back(each.key, each.value);
            return found.size() < limit;
        };
        if (limit != 0 && from < to)
            core_.guarded([&] { entries.group.scan_committed(from, to, collect); });
        std::vector<std::pair<Key, Value>> result;
        result.reserve(found.size());
        for (const auto& [key, bytes] : found)
            result.emplace_back(decode(key), decoded(entries, key, bytes).value);
        return result;
    }

    void check_type(std::uint32_t group) override { slot_of(group); }
    void seal(std::uint32_t group, change_list& into) override {
        slot& own = slot_of(group);
        growth_.cancel();
        own.window.clear();
        own.last_read = {};
        if (own.cells.empty() && own.erased.empty() && !own.catalog.is_replaced)
            return own.cells.clear();
        schema_.complete(own.catalog, into);
        own.cells.for_each([&](std::string_view key, const cell& entry) {
            into.add({key, encoded(entry)}, entry.sealed_size);
        });
        for (const auto& [key, sealed_size] : own.erased) into.add({key}, sealed_size);
        if constexpr (IsOrdered)
            if (!own.cells.empty()) own.floor = (std::min)(own.floor, *own.cells.first({}));
        own.cells.clear();
        own.erased.clear();
    }
    void forget() override {
        growth_.cancel();
        slots_.clear();
    }

private:
    using codec = value_codec<Value>;
    using account_type = typename growth_meter<Value>::account;
    struct cell {
        Value value{};
        [[no_unique_address]] typename codec::unknown unknown = {};
        std::size_t sealed_size = 0; ///< of the record that it replaces
        [[no_unique_address]] account_type account = {};
    };
    /// A change often follows a read of the same key, and then need not ask the store again.
    struct sealed_read {
        std::string key;
        std::size_t size = 0; ///< of its record; 0 if it has none
    };
    struct slot {
        const group_state& group;
        std::string floor;
        std::conditional_t<IsOrdered, sorted_cells<cell>, hashed_cells<cell>> cells = {};
        std::unordered_map<std::string, std::size_t> erased = {}; ///< with their sealed sizes
        key_window window = {};
        sealed_read last_read = {};
        rotation visits = {floor};
        typename table_schema<Key, Value>::catalog_entry catalog = {};
    };
    static constexpr std::size_t node_memory = sizeof(std::string) + 48;
    /// A node's share also covers the cell's account.
    static constexpr std::size_t cell_memory =
        node_memory + sizeof(cell) - (std::is_empty_v<account_type> ? 0 : sizeof(account_type));

    slot& slot_of(std::uint32_t group) {
        if (group != core_.expected_group) core_.other_group = group;
        return unwatched_slot_of(group);
    }
    slot& unwatched_slot_of(std::uint32_t group) {
        core_.require_restored("the use of a table");
        return group < slots_.size() && slots_[group] ? *slots_[group] : add_slot(group);
    }
    slot& add_slot(std::uint32_t group) {
        auto made = std::make_unique<slot>(slot{core_.group(group), prefix_});
        made->catalog = is_obsolete && is_obsolete(group)
                            ? schema_.replace(made->group, made->erased)
                            : schema_.check(made->group);
        if (group >= slots_.size()) slots_.resize(std::size_t{group} + 1);
        return *(slots_[group] = std::move(made));
    }

    void before_change(std::uint32_t group, const std::string& key) {
        ++core_.writes;
        if (core_.transaction.is_open()) [[unlikely]]
            save_for_undo(group, key);
    }
    [[gnu::noinline]] void save_for_undo(std::uint32_t group, const std::string& key) {
        if (!core_.transaction.add_entry(group, key)) return;
        const cell* changed = slot_of(group).cells.find(key);
        std::optional<std::string> bytes(changed ? encoded(*changed) : find_sealed(group, key));
        core_.transaction.on_undo(
            [this, group, key, bytes = std::move(bytes)] { put_back(group, key, bytes); });
    }
    /// A value that stays keeps its address.
    void put_back(std::uint32_t group, const std::string& key,
                  const std::optional<std::string>& bytes) {
        if (!bytes) {
            erase(group, key);
            return;
        }
        open(group, key);
        slot& entries = slot_of(group);
        cell former = decoded(entries, key, *bytes);
        cell& present = *entries.cells.find(key);
        present.value = std::move(former.value);
        present.unknown = std::move(former.unknown);
    }

    Value& watch(cell& changed) { return growth_.watch(changed.value, changed.account); }
    std::optional<std::string_view> sealed(const slot& own, std::string_view key) {
        if (!IsOrdered || !own.window.covers(key))
            return core_.guarded([&] { return own.group.find(key); });
        const record* found = own.window.first(key);
        return found != nullptr && found->key == key ? std::optional(found->value) : std::nullopt;
    }
    cell decoded(const slot& own, const std::string& key, std::string_view bytes) const {
        cell entry{.sealed_size = size_of({key, bytes})};
        schema_.decode(own.group, bytes, entry.value, entry.unknown);
        return entry;
    }
    std::string_view encoded(const cell& entry) {
        writer_.clear();
        codec::put(writer_, entry.value, entry.unknown);
        if (writer_.size() > max_value_bytes)
            throw std::length_error("keyed_state: a value of " + schema_.name() +
                                    " exceeds 256 MiB");
        return text_of(writer_.bytes());
    }
    /// The least sealed key that is not erased, or one not less than `to`. A search from the floor
    /// ignores `to`, so that the new floor answers the next calls for timers that are not due.
    std::string first_sealed(slot& own, std::string_view from, std::string_view to) {
        const bool is_least = from <= own.floor;
        const auto is_erased = [&](const std::string& key) { return own.erased.contains(key); };
        std::string key = core_.guarded([&] {
            return is_least ? own.window.seek(own.group, own.floor, end_, is_erased)
                            : own.window.seek(own.group, from, to, is_erased);
        });
        if (is_least) own.floor = key;
        return key;
    }

    state_core& core_;
    table_schema<Key, Value> schema_;
    std::string prefix_, end_;
    std::vector<std::unique_ptr<slot>> slots_; ///< by group
    growth_meter<Value> growth_{core_.open_memory};
    std::string key_;
    wire::writer writer_;
};

} // namespace joinery::stream::detail::keyed
