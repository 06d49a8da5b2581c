// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/search_tree.hpp"
#include "../../entries.hpp"
#include "../causal/moved_dots.hpp"
#include "sequence_path.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace joinery::crdt::detail {

/// How many bytes the paths of a part take at most, those that it has already left out.
class path_costs {
public:
    std::size_t more(const bunch_node* last) const {
        std::size_t sum = 0;
        for (; last != nullptr && !has(last); last = last->above) sum += bytes(last->step);
        return sum;
    }
    std::size_t take(const bunch_node* last) {
        const auto sum = more(last);
        for (; last != nullptr && !has(last); last = last->above) known_.insert(address_of(last));
        return sum;
    }
    void clear() { known_.clear(); }

private:
    static std::uintptr_t address_of(const bunch_node* one) {
        return reinterpret_cast<std::uintptr_t>(one);
    }
    bool has(const bunch_node* one) const { return known_.contains(address_of(one)); }
    static std::size_t bytes(const bunch_step& step) {
        const auto at = static_cast<std::uint64_t>(step.at < 0 ? -step.at : step.at);
        const auto rank = static_cast<std::uint64_t>(step.rank < 0 ? -(step.rank + 1) : step.rank);
        return 8 + 5 + varint_size(at) + varint_size(step.birth) +
               (step.rank != 0 ? varint_size(rank) + 1 : 0);
    }

    containers::tree_set<std::uintptr_t> known_;
};

/// Places of what one replica did since a state, as if another replica had done it.
///
/// Value      its new bunches get the other owner; where it went on in one of its old bunches,
///            there is a new one behind all that it had there.
class moved_places {
public:
    explicit moved_places(const moved_dots& dots) : dots_(dots) {}

    /// The path of an element, whose index changes, too.
    bunch_path operator()(sequence_place& place) const {
        std::vector<const bunch_node*> steps;
        for (const auto* each = place.in; each != nullptr; each = each->above)
            steps.push_back(each);
        bunch_path made;
        const bunch_node* in = nullptr; // what `made` stands for
        for (; !steps.empty(); steps.pop_back()) {
            bunch_step step = steps.back()->step;
            enter(made, in, step.at);
            if (is_new(step.owner, step.birth)) {
                step.owner = dots_.to;
                step.birth -= dots_.known;
            }
            made = bunch_path(made.get(), step);
            in = steps.back();
        }
        enter(made, in, place.index);
        return made;
    }

private:
    bool is_new(replica_id owner, std::uint64_t counter) const {
        return owner == dots_.from && counter > dots_.known;
    }
    /// From an index of a bunch to what it is now, perhaps in a bunch below.
    void enter(bunch_path& made, const bunch_node* in, std::int64_t& index) const {
        const auto counter = sequence_place{in, index}.counter();
        if (in == nullptr || !is_new(in->step.owner, counter)) return;
        const auto known = static_cast<std::int64_t>(dots_.known);
        if (in->step.birth <= dots_.known) {
            const bool right = index > 0;
            made = bunch_path(made.get(), {right ? known : -known, right, 0, 1, dots_.to});
        }
        index -= index > 0 ? known : -known;
    }

    moved_dots dots_;
};

} // namespace joinery::crdt::detail
