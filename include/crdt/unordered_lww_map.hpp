// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "clock_stamp.hpp"
#include "detail/container/cursors.hpp"
#include "detail/shared/overruling.hpp"
#include "detail/unordered/write_table.hpp"
#include "entries.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::crdt {

/// lww_map<std::string, std::string> as a hash table. Its members behave as they do there, but
/// return views, which are valid until the map changes or is moved.
///
/// State      as lww_map, and so are join and value.
/// Invariant  bytes, schema, entry ids and versions are those of lww_map, so either type opens the
///            other's files and replicates with it.
/// Cost       put, erase, find O(1); merge O(|δ|); encoding sorts the keys.
class unordered_lww_map {
    using table = detail::write_table;
    using entry = detail::encoded_write;

    struct position {
        const table* in;
        std::size_t at;
        const entry& operator*() const { return (*in)[at]; }
        void operator++() { ++at; }
        bool operator==(const position&) const = default;
    };
    struct live_entry {
        static bool there(const entry& each) { return each.decoded().is_live(); }
        static std::pair<std::string_view, std::string_view> get(const entry& each) {
            return {each.key(), each.decoded().value().value_or("")};
        }
    };
    using cursor = detail::filtered_cursor<position, live_entry>;

public:
    static constexpr std::string_view schema_name = "lww_map";
    using schema_parameters = std::tuple<std::string, std::string>;
    static constexpr bool widens = true;
    using locates = unordered_lww_map;

    unordered_lww_map put(replica_id self, write_stamp stamp, std::string_view key,
                          std::string_view value) {
        return assign({key, raised(stamp, key), self, value});
    }
    unordered_lww_map erase(replica_id self, write_stamp stamp, std::string_view key) {
        return assign({key, raised(stamp, key), self, std::nullopt});
    }

    std::optional<std::string_view> find(std::string_view key) const { return under(key).value(); }
    bool contains(std::string_view key) const { return under(key).is_live(); }
    std::size_t size() const { return table_.live(); }
    bool empty() const { return size() == 0; }
    /// Pairs of key and value in an unspecified order, which may differ between equal maps.
    cursor begin() const { return {{&table_, 0}, {&table_, table_.size()}}; }
    cursor end() const { return {{&table_, table_.size()}, {&table_, table_.size()}}; }
    template <class F>
    void for_each(F f) const {
        for (const auto& [key, value] : *this) f(key, value);
    }
    /// Copies of the keys and values, sorted by key.
    std::vector<std::pair<std::string, std::string>> entries() const {
        std::vector<std::pair<std::string, std::string>> all;
        all.reserve(size());
        table_.for_each_sorted(0, table_.size(), [&](const entry& each) {
            if (const auto value = each.decoded().value()) all.emplace_back(each.key(), *value);
        });
        return all;
    }
    template <class F>
    void for_each_written(F f) const {
        for (std::size_t i = 0; i < table_.size(); ++i) f(table_[i].key());
    }
    stamp_t stamp(std::string_view key) const { return under(key).stamp; }
    replica_id writer(std::string_view key) const { return under(key).writer; }
    stamp_t max_stamp() const { return table_.max_stamp(); }
    void find_overruling(const unordered_lww_map& delta, overruling& found) const {
        table_.for_each_of(delta.table_, [&](const entry& theirs) {
            const entry* mine = table_.find(theirs.key());
            if (mine != nullptr && mine->beats(&theirs))
                found.drops = (std::max)(found.drops, mine->decoded().stamp);
        });
    }
    void rewind_stamps(std::uint64_t now_ms) {
        *this = rewritten([&](std::string_view, entry::fields& each) {
            if (each.stamp >> 16U > now_ms) each.stamp = now_ms << 16U;
        });
    }

    /// See crdt::footprint.
    gauge footprint(replica_id) const { return writes_.footprint(); }
    bool explains(const gauge& earlier, const unordered_lww_map& delta, replica_id) const {
        return writes_.explains(earlier, delta.writes_, delta.table_.size() == 0);
    }

    bool merge(const unordered_lww_map& other, report* found = nullptr) {
        if (&other == this || other.table_.size() == 0) return false;
        writes_.add(other.writes_);
        bool grew = false;
        table_.for_each_of(other.table_,
                           [&](const entry& theirs) { grew |= table_.join(theirs, found); });
        return grew;
    }
    bool leq(const unordered_lww_map& other) const {
        for (std::size_t i = 0; i < table_.size(); ++i)
            if (table_[i].beats(other.table_.find(table_[i].key()))) return false;
        return true;
    }
    unordered_lww_map difference(const unordered_lww_map& known) const {
        unordered_lww_map news;
        known.table_.for_each_of(table_, [&](const entry& mine) {
            if (mine.beats(known.table_.find(mine.key()))) news.table_.join(mine);
        });
        return news;
    }

    template <class F>
    void for_each_entry(entry_id path, F& f) const {
        for (std::size_t i = 0; i < table_.size(); ++i)
            f(detail::key_scope(f, path, table_[i].key()).path, table_[i].version());
    }
    template <class F>
    void touched(const unordered_lww_map& delta, entry_id path, F& f) const {
        table_.for_each_of(delta.table_, [&](const entry& theirs) {
            if (const entry* mine = table_.find(theirs.key()))
                f(detail::key_scope(f, path, mine->key()).path, mine->version());
        });
    }
    template <class F>
    void changes(const unordered_lww_map& delta, entry_id path, F& f) const {
        table_.for_each_of(delta.table_, [&](const entry& theirs) {
            if (const entry* mine = table_.find(theirs.key()); theirs.beats(mine))
                f(detail::key_scope(f, path, theirs.key()).path,
                  mine != nullptr ? mine->version() : wire::digest{}, theirs.version());
        });
    }
    unordered_lww_map fragment(entry_id path, const id_set& ids) const {
        unordered_lww_map part;
        const auto take = [&](std::string_view key) {
            if (!ids.contains(detail::path_of(path, key))) return;
            if (const entry* mine = table_.find(key)) part.table_.join(*mine);
        };
        if (!detail::known_keys::for_each<std::string>(ids, path, take)) for_each_written(take);
        return part;
    }
    /// See detail::next_piece. Pieces go from the newest key to the oldest. If a map with another
    /// order has been assigned meanwhile, the position is meaningless, and the last piece is all.
    /// After a received cursor it is nothing, so that no peer can ask for such a copy.
    unordered_lww_map next_piece(detail::piece_cursor& at) const {
        struct remaining {
            std::size_t keys;
            std::uint64_t digest;

            void write(wire::writer& w) const { w.varint(keys), w.fixed64(digest); }
            void read(wire::reader& r) { keys = wire::as_size(r.varint()), digest = r.fixed64(); }
        };
        const auto left = at.resume<remaining>();
        const std::size_t to = left ? left->keys : table_.size();
        if (left && (to > table_.size() || table_.digest_of_first(to) != left->digest))
            return at.was_received() ? unordered_lww_map() : *this;
        std::size_t from = to;
        while (from != 0 && at.room() != 0) at.take(table_[--from].bytes().size());
        if (from != 0) at.pause(remaining{from, table_.digest_of_first(from)});
        unordered_lww_map piece;
        table_.for_each_sorted(
            from, to, [&](const entry& each) { piece.table_.append(each.bytes(), to - from); });
        return piece;
    }
    unordered_lww_map renamed(const unordered_lww_map& before, replica_id from,
                              replica_id to) const {
        return rewritten([&](std::string_view key, entry::fields& each) {
            if (each.writer == from && std::is_neq(each <=> before.under(key))) each.writer = to;
        });
    }
    template <class F>
    void split(std::size_t max_bytes, F&& f) const {
        detail::part_builder<unordered_lww_map, F> parts(detail::room_after(max_bytes, 5), f);
        table_.for_each_sorted(0, table_.size(), [&](const entry& each) {
            parts.add(each.bytes().size(), [&](unordered_lww_map& part) {
                part.table_.append(each.bytes(),
                                   (std::min)(table_.size(), max_bytes / sizeof(entry) * 2));
            });
        });
        parts.flush();
    }

    void write(wire::writer& w) const {
        w.varint(table_.size());
        table_.for_each_sorted(0, table_.size(), [&](const entry& each) { w.raw(each.bytes()); });
    }
    void read(wire::reader& r) {
        table_ = {};
        for (std::size_t i = 0, n = r.count(2); i < n; ++i) {
            const auto bytes = entry::validate(r);
            if (!r.ok()) return;
            if (r.sorts())
                table_.join(entry(bytes));
            else if (i == 0 || detail::key_less(table_[i - 1].key(), entry::key_of(bytes)))
                table_.append(bytes, n - i - 1);
            if (table_.size() == i) return r.fail(wire::errc::non_canonical);
        }
    }

    friend bool operator==(const unordered_lww_map& a, const unordered_lww_map& b) {
        if (a.table_.size() != b.table_.size()) return false;
        for (std::size_t i = 0; i < a.table_.size(); ++i) {
            const entry* const there = b.table_.find(a.table_[i].key());
            if (there == nullptr || wire::detail::compare(there->bytes(), a.table_[i].bytes()) != 0)
                return false;
        }
        return true;
    }

private:
    entry::fields under(std::string_view key) const {
        const entry* found = table_.find(key);
        return found != nullptr ? found->decoded() : entry::fields{};
    }
    stamp_t raised(write_stamp stamp, std::string_view key) const {
        return stamp.is_from_clock() ? stamp.over(under(key).stamp) : stamp.given();
    }
    unordered_lww_map assign(const entry& made) {
        unordered_lww_map delta;
        delta.table_.append(made.bytes());
        delta.writes_.add_one();
        table_.join(made);
        writes_.add_one();
        return delta;
    }
    unordered_lww_map
    rewritten(containers::function_ref<void(std::string_view, entry::fields&)> change) const {
        unordered_lww_map made;
        for (std::size_t i = 0; i < table_.size(); ++i) {
            entry::fields each = table_[i].decoded();
            change(table_[i].key(), each);
            made.table_.join({table_[i].key(), each.stamp, each.writer, each.value()});
        }
        return made;
    }

    table table_;
    detail::write_count writes_;
};

} // namespace joinery::crdt
