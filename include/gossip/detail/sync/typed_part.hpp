// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../state/indexed_state.hpp"
#include "port.hpp"
#include "written_fields.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

template <class State>
class typed_sync_part final : public sync_part {
public:
    /// `path` is where the ids of the document's entries begin.
    static pointer make(State&& value, crdt::entry_id path) {
        return pointer(new typed_sync_part(std::move(value), path));
    }
    static pointer difference(const State& value, const State& known, crdt::entry_id path) {
        pointer part = make_bottom(path);
        detail::assign_difference(value_of(*part), value, known);
        return part;
    }
    static pointer make_bottom(crdt::entry_id path) { return pointer(new typed_sync_part(path)); }
    static State& value_of(sync_part& part) { return static_cast<typed_sync_part&>(part).value_; }
    static const State& value_of(const sync_part& part) {
        return static_cast<const typed_sync_part&>(part).value_;
    }

    std::optional<merge_forecast> foreseen; ///< of its merge, if that is at hand

    bool is_bottom() const override { return detail::is_unwritten(value_); }
    bool may_have_dots() const override { return detail::may_have_dots(value_); }
    bool may_have_keyed_dots() const override { return detail::may_have_keyed_dots(value_); }
    bool removes() const override { return crdt::removes(value_); }
    std::size_t bytes() const override { return wire::encoded_size(value_); }
    sync_blob encode() const override {
        return is_bottom() ? sync_blob{} : sync_blob{wire::encode_nested(value_)};
    }
    void merge(const sync_part& other) override { crdt::merge(value_, value_of(other)); }
    pointer without(const sync_part& known) const override {
        return difference(value_, value_of(known), path_);
    }
    pointer dots() const override {
        pointer part = make_bottom(path_);
        detail::assign_context(value_of(*part), value_);
        return part;
    }
    pointer entries(id_span ids) const override {
        return make(crdt::fragment(value_, crdt::id_set({ids.begin(), ids.end()}), path_), path_);
    }
    pointer held(id_span ids) const override {
        return make(crdt::held(value_, crdt::id_set({ids.begin(), ids.end()}), path_), path_);
    }
    void split(std::size_t room, function_ref<void(pointer)> f) const override {
        crdt::split(value_, room, [&](State piece) { f(make(std::move(piece), path_)); });
    }
    void for_each_entry(function_ref<void(const entry&)> f) const override {
        std::uint32_t nesting = 0;
        crdt::for_each_entry(
            value_, key_measurer{f, {.nesting = &nesting, .needs_versions = false}}, path_);
    }
    crdt::detail::tree_edits tree_edits() const override {
        return crdt::detail::tree_edits_of(value_, path_);
    }
    std::vector<crdt::entry_id> overwritable_ids() const override {
        return crdt::detail::overwritable_entries(value_, path_);
    }
    std::vector<crdt::entry_id> tombstone_ids() const override {
        return crdt::detail::tombstone_entries(value_, path_);
    }
    std::size_t nesting() const override { return crdt::detail::deepest_nesting(value_); }

private:
    struct key_measurer {
        function_ref<void(const entry&)> f;
        crdt::detail::key_trail keys;
        containers::column<std::byte> written = {};
        std::uint32_t field = 0;

        std::uint32_t enter(std::uint32_t id) {
            return std::exchange(field, field_below(field, id));
        }
        void leave(std::uint32_t outer) { field = outer; }
        crdt::detail::key_trail* trail() { return &keys; }
        void operator()(crdt::entry_id id, const wire::digest&) {
            written.clear();
            if (keys.innermost != nullptr) keys.innermost->write(written);
            f({id, field, written.size(), *keys.nesting});
        }
    };

    explicit typed_sync_part(crdt::entry_id path) : path_(path) {}
    typed_sync_part(State&& value, crdt::entry_id path) : value_(std::move(value)), path_(path) {}

    State value_{};
    crdt::entry_id path_;
};

} // namespace joinery::gossip::detail
