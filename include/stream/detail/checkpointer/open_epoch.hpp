// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../checkpoint.hpp"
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

/// The shares of the epoch after the head's. A stream::checkpoint judges and certifies them.
class open_epoch {
public:
    explicit open_epoch(const head& at) : epoch_(at.epoch + 1), inputs_(at.members.size()) {
        lattice_.set_plan(plan_of(at.generation, at.members.size(), at.owners));
        for (const auto& each : at.inputs)
            if (each.second != nobody) ++inputs_[each.second];
    }

    std::uint64_t epoch() const { return epoch_; }
    bool has(std::uint32_t index) const { return shares_.contains(index); }
    bool has_all() const { return shares_.size() == inputs_.size(); }

    /// Returns why the share is refused; empty if it is taken.
    std::string add(const head& at, std::uint32_t index, manifest share) {
        if (!has_own_inputs(at, index, share)) return "it has other inputs than the head assigns";
        if (!has_kept_objects(at, index, share))
            return "it names an object that the head does not keep";
        submission said;
        said.epoch = epoch_;
        said.member = plan_name(index);
        said.root = merkle::chunks::of(wire::encode_nested(share)).root();
        for (const auto& each : share.groups) said.groups.push_back({each.first, {}, 0});
        if (lattice_.submit(std::move(said)).first != verdict::accepted)
            return "it has other key groups than the head assigns";
        shares_[index] = std::move(share);
        return {};
    }

    /// Nothing unless the shares make a checkpoint.
    std::optional<kept_checkpoint> joined(summary_merger merge) const {
        const auto proof = lattice_.latest(restore_policy::complete);
        if (!proof) return std::nullopt;
        kept_checkpoint made{{{proof->generation, epoch_}}, proof->global_root, {}, {}};
        manifest& all = made.content;
        std::vector<const summary_bytes*> summaries;
        std::vector<std::optional<std::int64_t>> watermarks; // none is below any
        for (const auto& [index, share] : shares_) {
            all.objects.insert(share.objects.begin(), share.objects.end());
            all.groups.insert(share.groups.begin(), share.groups.end());
            all.inputs.insert(share.inputs.begin(), share.inputs.end());
            summaries.push_back(&share.summary);
            if (share.watermark || share.has_open_input()) watermarks.push_back(share.watermark);
        }
        if (!all.is_valid()) return std::nullopt;
        if (!watermarks.empty()) all.watermark = std::ranges::min(watermarks);
        all.summary = merge(summaries);
        for (const auto& [name, size] : all.live_bytes()) {
            made.about.state_bytes += size;
            if (name.epoch == epoch_) made.about.uploaded_bytes += size;
        }
        return made;
    }

private:
    bool has_own_inputs(const head& at, std::uint32_t index, const manifest& share) const {
        for (const auto& each : share.inputs)
            if (!at.inputs.contains(each.first) || at.inputs.at(each.first) != index) return false;
        return share.inputs.size() == inputs_[index];
    }
    bool has_kept_objects(const head& at, std::uint32_t index, const manifest& share) const {
        const auto& kept = at.latest().objects;
        for (const auto& [name, info] : share.objects) {
            const bool is_new = name == object_name{at.generation, epoch_, index, name.part};
            if (!is_new && (!kept.contains(name) || kept.at(name) != info)) return false;
        }
        return true;
    }

    std::uint64_t epoch_;
    std::vector<std::size_t> inputs_; ///< how many each member owns
    checkpoint lattice_;
    std::map<std::uint32_t, manifest> shares_;
};

} // namespace joinery::stream::detail::checkpointing
