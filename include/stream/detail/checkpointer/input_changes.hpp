// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "head.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// The inputs that this worker wants the head to gain, and to lose.
///
/// Invariant  an outdated head never confirms an input: a commit since then may have forgotten it.
class input_changes {
public:
    explicit input_changes(const checkpointer_options& listed)
        : to_add_(listed.inputs.begin(), listed.inputs.end()), ties_(listed.tied_inputs) {
        for (const auto& each : ties_) to_add_.insert(each.first);
        for (const std::string& name : listed.inputs) ties_.emplace(name, nobody);
    }

    const std::set<std::string>& to_add() const { return to_add_; }
    const std::set<std::string>& to_forget() const { return to_forget_; }
    /// The inputs that were added, and that no head has confirmed yet.
    std::set<std::string> pending() const {
        std::set<std::string> names = to_add_;
        for (const auto& each : in_doubt_) names.insert(each.first);
        return names;
    }
    bool is_pending(const std::string& name) const {
        return to_add_.contains(name) || in_doubt_.contains(name);
    }
    /// Whether a head of this epoch would settle a doubt.
    bool awaits_head_of(std::uint64_t epoch) const {
        return std::ranges::any_of(in_doubt_, [&](const auto& it) { return it.second <= epoch; });
    }

    /// `last_epoch` is the last that may have committed, or may commit without a further snapshot.
    void add(std::string name, const head& current, std::uint64_t last_epoch) {
        to_forget_.erase(name);
        ties_.emplace(name, nobody);
        if (!current.inputs.contains(name))
            to_add_.insert(std::move(name));
        else if (current.epoch < last_epoch)
            in_doubt_.emplace(std::move(name), last_epoch);
    }
    void forget(std::string name) { to_forget_.insert(std::move(name)); }
    /// Call it before add(). False if this worker knows the input with another group, or with none.
    bool tie(const std::string& name, std::uint32_t group) {
        return ties_.emplace(name, group).first->second == group;
    }

    /// Puts the new inputs into a head, without owners.
    void add_to(head& next) const {
        for (const std::string& name : to_add_)
            if (next.inputs.emplace(name, nobody).second && ties_.at(name) != nobody)
                next.ties.emplace(name, ties_.at(name));
    }
    /// For a head that has just got the feature.
    void tie_all(head& next) const {
        for (const auto& [name, group] : ties_)
            if (group != nobody) next.ties.emplace(name, group);
    }
    /// Says how the head ties an input otherwise than this worker; empty if it does not.
    std::string other_tie(const head& current) const {
        const auto text_of = [](std::uint32_t group) {
            return group == nobody ? "no key group" : "key group " + std::to_string(group);
        };
        for (const auto& [name, own] : ties_) {
            const auto tie = current.ties.find(name);
            const std::uint32_t stored = tie == current.ties.end() ? nobody : tie->second;
            if (stored != own && (stored != nobody || current.inputs.contains(name)))
                return "it ties the input " + name + " to " + text_of(stored) +
                       ", and this worker to " + text_of(own);
        }
        return {};
    }

    void on_head(const head& current, bool has_new_generation) {
        const auto is_listed = [&](const std::string& name) {
            return current.inputs.contains(name);
        };
        for (auto each = in_doubt_.begin(); each != in_doubt_.end();) {
            if (has_new_generation || current.epoch >= each->second)
                to_add_.insert(std::move(in_doubt_.extract(each++).key()));
            else
                ++each;
        }
        std::erase_if(to_add_, is_listed);
        const auto is_gone = [&](const std::string& name) {
            return !is_listed(name) && !is_pending(name);
        };
        std::erase_if(to_forget_, is_gone);
        std::erase_if(ties_, [&](const auto& each) { return is_gone(each.first); });
    }

private:
    std::set<std::string> to_add_, to_forget_;
    std::map<std::string, std::uint64_t> in_doubt_; ///< until a head has this epoch
    std::map<std::string, std::uint32_t> ties_;     ///< of all that it has named; nobody: no group
};

} // namespace joinery::stream::detail::checkpointing
