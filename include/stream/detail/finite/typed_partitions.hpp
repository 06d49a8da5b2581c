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

/// A job that is not live, and those of its partitions that have started here.
template <class Job>
class typed_partitions final : public finite_port {
public:
    using beginning = typename partition<Job>::beginning;

    explicit typed_partitions(Job what) : job_(std::move(what)) {}

    const std::map<std::uint32_t, partition<Job>>& all() const { return all_; }
    partition<Job>& at(std::uint32_t p) { return all_.at(p); }

    std::optional<std::uint64_t> start(const partition_settings& with,
                                       const restore_point& from) override {
        std::optional<beginning> state = restore(from);
        if (!state) return std::nullopt;
        const partition_options options{with.cut_every, with.skip_bad};
        all_.try_emplace(with.track.partition, job_, with.track, options, std::move(*state));
        partition<Job>& made = at(with.track.partition);
        if (with.accept_loss) made.accept_loss();
        if (with.origin) made.counts_again(*with.origin);
        return made.begin();
    }
    void erase(std::uint32_t p) override { all_.erase(p); }
    partition_news take_news(std::uint32_t p) override { return take_news(at(p)); }
    void stop(std::uint32_t p, const contradiction& why) override { at(p).stop(why); }
    std::uint64_t next(std::uint32_t p) const override { return all_.at(p).next(); }

    static partition_news take_news(partition<Job>& of) {
        partition_figures figures{of.begin(),   of.ended(), of.problem(),
                                  of.skipped(), of.lost(),  of.lag()};
        return {of.track(),         of.now_,        of.origin(),     of.stopped(),
                std::move(figures), of.take_cuts(), of.take_events()};
    }

    /// Nothing if the checkpoints hold other types.
    static std::optional<beginning> restore(const restore_point& from) {
        const std::vector<const cut*>& chain = from.chain;
        beginning made{};
        if (chain.empty()) return made;
        if (!read_totals(chain.front()->image(), made.state)) return std::nullopt;
        for (std::size_t i = 1; i < chain.size(); ++i) {
            typename Job::totals change{};
            if (!read_totals(chain[i]->increment(), change)) return std::nullopt;
            crdt::merge(made.state, change);
        }
        const cut_head& head = chain.back()->head();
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
    std::map<std::uint32_t, partition<Job>> all_;
};

} // namespace joinery::stream::detail
