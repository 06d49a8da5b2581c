// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/lattice.hpp"
#include "../../partition.hpp"
#include "finite_port.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// The finite_port of a job: the job itself and the partitions that this worker has started.
template <class Job>
class typed_partitions final : public finite_port {
public:
    using beginning = typename partition<Job>::beginning;

    explicit typed_partitions(Job what) : job_(std::move(what)) {}

    const std::map<std::uint32_t, partition<Job>>& all() const { return partitions_; }
    partition<Job>& at(std::uint32_t p) { return partitions_.at(p); }

    std::optional<std::uint64_t> start(const partition_settings& settings,
                                       const restore_point& from) override {
        std::optional<beginning> state = restore(from);
        if (!state) return std::nullopt;
        const partition_options options{settings.cut_every, settings.skip_bad};
        partitions_.try_emplace(settings.track.partition, job_, settings.track, options,
                                std::move(*state));
        partition<Job>& made = at(settings.track.partition);
        if (settings.accept_loss) made.accept_loss();
        if (settings.origin) made.counts_again(*settings.origin);
        return made.begin();
    }
    void erase(std::uint32_t p) override { partitions_.erase(p); }
    partition_update take_update(std::uint32_t p) override { return take_update(at(p)); }
    void stop(std::uint32_t p, const partition_failure& why) override { at(p).stop(why); }
    std::uint64_t next(std::uint32_t p) const override { return partitions_.at(p).next(); }

    static partition_update take_update(partition<Job>& of) {
        partition_metrics figures{of.begin(),   of.ended(), of.problem(),
                                  of.skipped(), of.lost(),  of.lag()};
        return {of.track(),         of.now_,        of.origin(),     of.stopped(),
                std::move(figures), of.take_cuts(), of.take_events()};
    }

    /// Nothing if the checkpoints hold other types.
    static std::optional<beginning> restore(const restore_point& from) {
        const std::vector<const job_checkpoint*>& chain = from.chain;
        beginning made{};
        if (chain.empty()) return made;
        if (!read_totals(chain.front()->image(), made.state)) return std::nullopt;
        for (std::size_t i = 1; i < chain.size(); ++i) {
            typename Job::totals delta{};
            if (!read_totals(chain[i]->increment(), delta)) return std::nullopt;
            crdt::merge(made.state, delta);
        }
        const checkpoint_header& head = chain.back()->head();
        made.at = head.at;
        made.root = chain.back()->root();
        made.skipped = head.skipped;
        made.whole = head.whole;
        made.grown = head.grown;
        made.closed = from.is_closed;
        made.first = from.is_first;
        return made;
    }

private:
    Job job_;
    std::map<std::uint32_t, partition<Job>> partitions_;
};

} // namespace joinery::stream::detail
