// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "mirror.hpp"
#include "watch_list.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <stdexcept>
#include <type_traits>
#include <utility>

namespace joinery::gossip::detail {

/// The deltas of one field that a watch has yet to see.
///
/// Invariant  they take at most `room` bytes, and none follows a gap.
/// Cost       encoding the field's delta, whatever the size of the state.
template <class State, class Select>
class backlog : public watcher<State> {
    using selected = std::invoke_result_t<const Select&, const State&>;
    static_assert(std::is_lvalue_reference_v<selected>,
                  "watch takes &state::field, or a function that returns a reference to a field");
    static_assert(std::is_scalar_v<Select> || std::is_empty_v<Select>,
                  "the function that selects the field must not capture: it outlives the handle");

public:
    using field = std::remove_cvref_t<selected>;

    backlog(Select select, std::size_t room) : select_(std::move(select)), room_(room) {}

    /// The mirror for a watch that begins now.
    std::shared_ptr<mirror<field>> begin(watch_list<State>&, const State& now,
                                         typename mirror<field>::callback f,
                                         const watch_options& options) const {
        return std::make_shared<mirror<field>>(field_of(now), std::move(f), options);
    }
    bool has_news() const { return has_gap_ || deltas_.size() != 0; }

    void record(const state_change<State>* change) noexcept override {
        if (change == nullptr) has_gap_ = true;
        if (has_gap_) return;
        try {
            if (crdt::equal(field_of(change->delta), bottom_)) return;
            wire::put(deltas_, field_of(change->delta));
            if (deltas_.size() > room_) drop();
        } catch (...) { // out of memory
            drop();
        }
    }
    /// False if there is nothing new. Precondition: the mirror has nothing left to do.
    bool move_to(mirror<field>& to, const State& now) {
        if (to.is_broken()) drop();
        if (!has_news()) return false;
        to.load(deltas_.bytes(), has_gap_ ? &field_of(now) : nullptr);
        deltas_.clear();
        has_gap_ = false;
        return true;
    }

private:
    /// Refuses what is not a member, such as the value under a key: most deltas lack it.
    const field& field_of(const State& state) const {
        const field& found = std::invoke(select_, state);
        if (!std::is_member_pointer_v<Select> && !has_member(state, found))
            throw std::invalid_argument("watch: the field is not a member of the state");
        return found;
    }
    template <class T>
    static bool has_member(const T& whole, const field& wanted) {
        bool has = false;
        if constexpr (std::is_same_v<T, field>)
            has = &whole == &wanted;
        else if constexpr (wire::reflected<T>)
            wire::for_each_field<T>(
                [&]<class Member>(Member) { has |= has_member(Member::get(whole), wanted); });
        return has;
    }
    void drop() {
        deltas_.take();
        has_gap_ = true;
    }

    Select select_;
    std::size_t room_;
    field bottom_{};
    wire::writer deltas_;
    bool has_gap_ = false;
};

} // namespace joinery::gossip::detail
