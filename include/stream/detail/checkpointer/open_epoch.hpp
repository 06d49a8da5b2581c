// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "context.hpp"
#include "transitions.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// The shares of the epoch after the head's.
///
/// Invariant  each share has exactly the key groups and inputs that the head assigns to its member.
class open_epoch {
public:
    explicit open_epoch(const head& current)
        : epoch_(current.epoch + 1),
          inputs_(current.members.size()),
          groups_(current.members.size()) {
        for (const std::uint32_t owner : current.owners) ++groups_[owner];
        for (const auto& each : current.inputs)
            if (each.second != nobody) ++inputs_[each.second];
    }

    std::uint64_t epoch() const { return epoch_; }
    bool has(std::uint32_t index) const { return shares_.contains(index); }
    bool has_all() const { return shares_.size() == inputs_.size(); }

    /// Returns why the share is refused; empty if it is taken.
    std::string add(const head& current, std::uint32_t index, manifest share) {
        if (!has_own_inputs(current, index, share))
            return "it has other inputs than the head assigns";
        if (!has_kept_objects(current, index, share))
            return "it names an object that the head does not keep";
        if (!has_own_groups(current, index, share))
            return "it has other key groups than the head assigns";
        shares_[index] = std::move(share);
        return {};
    }

    /// Nothing unless the shares make a checkpoint.
    std::optional<kept_checkpoint> joined(const head& current, const summary_codec& codec) const {
        assert(has_all());
        kept_checkpoint result{{{current.generation, epoch_}}, {}, {}, {}};
        manifest& all = result.content;
        std::vector<const summary_bytes*> summaries;
        std::vector<std::optional<std::int64_t>> watermarks; // none is below any
        for (const auto& [index, share] : shares_) {
            all.objects.insert(share.objects.begin(), share.objects.end());
            all.groups.insert(share.groups.begin(), share.groups.end());
            all.journals.insert(share.journals.begin(), share.journals.end());
            all.inputs.insert(share.inputs.begin(), share.inputs.end());
            summaries.push_back(&share.summary);
            if (share.watermark || share.has_open_input()) watermarks.push_back(share.watermark);
        }
        if (!all.is_valid()) return std::nullopt;
        if (!watermarks.empty()) all.watermark = std::ranges::min(watermarks);
        all.summary = codec.merge(summaries);
        for (const auto& [name, size] : all.live_bytes()) {
            result.about.state_bytes += size;
            if (name.epoch == epoch_) result.about.uploaded_bytes += size;
        }
        return result;
    }

private:
    bool has_own_groups(const head& current, std::uint32_t index, const manifest& share) const {
        for (const auto& each : share.groups)
            if (each.first >= current.owners.size() || current.owners[each.first] != index)
                return false;
        return share.groups.size() == groups_[index] &&
               share.journals.size() == (current.has_journals() ? groups_[index] : 0);
    }
    bool has_own_inputs(const head& current, std::uint32_t index, const manifest& share) const {
        for (const auto& each : share.inputs)
            if (!current.inputs.contains(each.first) || current.inputs.at(each.first) != index)
                return false;
        return share.inputs.size() == inputs_[index];
    }
    bool has_kept_objects(const head& current, std::uint32_t index, const manifest& share) const {
        const auto& kept = current.latest().objects;
        for (const auto& [name, info] : share.objects) {
            const bool is_new = name == object_name{current.generation, epoch_, index, name.part};
            if (!is_new && (!kept.contains(name) || kept.at(name) != info)) return false;
        }
        return true;
    }

    std::uint64_t epoch_;
    std::vector<std::size_t> inputs_, groups_; ///< how many each member owns
    std::map<std::uint32_t, manifest> shares_;
};

} // namespace joinery::stream::detail::checkpointing
