// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/identity.hpp"
#include "../../../gossip/peer.hpp"
#include "../../../wire/hash.hpp"
#include "../../progress.hpp"
#include "../../worker_options.hpp"
#include "blob_exchange.hpp"
#include "cut_fetcher.hpp"
#include "holders.hpp"
#include "ledger.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// Fetches the cuts that this process is to have, and lets go of those that it need not have.
///
/// State      since when a track has had no new stable cut, though there are newer ones.
/// Invariant  for each partition the disks have an order: the first `copies` that are there have
///            everything from the base on, and more of them if these are full, slow or cut off from
///            each other. A disk drops that only if so many before it have it, so two never count
///            on each other.
template <class = void> // so that only a program with a worker compiles it
class basic_copier {
public:
    basic_copier(const gossip::identity& who, const worker_options& options)
        : exchange_(who.secret, {.max_datagram = options.max_datagram, .spare = who.overhead},
                    who.code),
          options_(options) {}

    /// owned(partition): whether it is counted here. bases: where new lines begin, or may begin.
    template <class Owned>
    void copy(const auto& book, const holders& there, const std::vector<step_key>& bases,
              Owned owned, gossip::time_point now) {
        const older_lines over(book, there);
        for (const auto& [which, claims] : there.claims()) {
            if (over.contains(which)) continue;
            const stable_cut stable = book.state().stable(which);
            // A live job replays from its base, also if no worker claims the stable cut any more.
            stable_cut best = is_live(which.line) ? stable_cut{} : stable;
            if (!has_two_results(book, which))
                for (const auto& each : claims) best = (std::max)(best, each.claim.newest());
            const std::size_t more = helpers(which, stable, best, now);
            if (best.offset != 0 && best.offset >= book.base_of(which) &&
                wanted(book, there, which.partition, owned(which.partition), more))
                fetch(book, there, {which, {}}, best, book.base_of(which));
        }
        for (const step_key& at : bases) {
            if (at.at.offset != 0 && wanted(book, there, at.partition, owned(at.partition), 0))
                fetch(book, there, {{at.line, at.partition}, at.root}, {at.at.offset, at.root},
                      at.at.offset);
        }
        fetcher_.ask(exchange_);
    }

    /// This disk must know of the base itself: after a loss of power nobody else may tell it.
    template <class Owned>
    void forget(auto& book, const holders& there, const std::vector<step_key>& bases,
                Owned owned) const {
        const older_lines over(book, there);
        std::set<wire::digest> named;
        for (const step_key& each : bases) named.insert(each.root);
        std::vector<track> all;
        for (const auto& [which, cuts] : book.shelf().rows()) all.push_back(which);
        for (const track& which : all) {
            const std::uint64_t base = book.base_of(book.saved(), which);
            const std::uint64_t stable = book.saved().stable(which).offset;
            const auto waits = waits_.find(which);
            const bool helps = waits != waits_.end() && waits->second.helpers != 0;
            const bool spare = !owned(which.partition) && !options_.gather && !helps &&
                               held_before(book, there, which, base, stable);
            // While a partition is counted again, or comes late, this is all that is here of it.
            const bool used = owned(which.partition) || options_.gather;
            const cut* newest = used ? book.shelf().newest_whole(which, stable) : nullptr;
            const bool rivals = has_two_results(book, which);
            const auto history = rivals ? book.shelf().history(book.saved().stable(which).root)
                                        : std::set<wire::digest>{};
            book.forget(which, [&](const cut& each) {
                if (named.contains(each.root()) || book.in_doubt(each.root())) return false;
                if (over.contains(which) || (rivals && !history.contains(each.root()))) return true;
                if (spare && each.offset() <= stable) return true;
                return each.offset() < base && &each != newest;
            });
        }
    }

    /// Hands what has come to the ledger.
    void take_arrived(auto& book) {
        while (auto next = exchange_.poll_arrived())
            fetcher_.take(next->first, std::move(next->second), exchange_);
        for (auto chain = fetcher_.poll_whole(book.shelf()); !chain.empty();
             chain = fetcher_.poll_whole(book.shelf()))
            for (cut& each : chain) book.keep(std::move(each));
    }

    blob_exchange& exchange() { return exchange_; }
    const blob_exchange& exchange() const { return exchange_; }

private:
    // Tracks that nobody counts any more, and whose output the sink refuses, since it has that of a
    // newer version.
    class older_lines {
    public:
        older_lines(const auto& book, const holders& there) {
            for (const auto& each : there.all()) counted_.insert(each.word.line);
            for (const auto& [which, offset] : book.saved().put_out.entries())
                newest_[which.partition] = (std::max)(newest_[which.partition], which.line);
        }
        bool contains(const track& which) const {
            const auto at = newest_.find(which.partition);
            return at != newest_.end() && which.line < at->second && !counted_.contains(which.line);
        }

    private:
        std::set<line> counted_;
        std::map<std::uint32_t, line> newest_;
    };

    static bool has_two_results(const auto& book, const track& which) {
        const auto* why = book.state().stopped.find(which);
        return why != nullptr && why->value()->why == stop_reason::two_results;
    }

    bool wanted(const auto& book, const holders& there, std::uint32_t p, bool owned,
                std::size_t more) const {
        if (owned || options_.gather) return true;
        return there.before(book.word().disk, p).size() < options_.copies + more && !book.refuses();
    }

    // How many disks more than usual are to copy a track: one for each time that patience ran out.
    std::size_t helpers(const track& which, const stable_cut& stable, const stable_cut& best,
                        gossip::time_point now) {
        waiting& here = waits_[which];
        if (here.stable != stable || best.offset <= stable.offset) here = {stable, now, 0};
        here.helpers = static_cast<std::size_t>((now - here.since) / options_.patience);
        return here.helpers;
    }

    void fetch(const auto& book, const holders& there, const cut_fetcher::purpose& why,
               const stable_cut& target, std::uint64_t base) {
        const auto next = book.shelf().lacking(why.track, target, base);
        if (!next) return;
        std::vector<std::string> from;
        for (const auto& [by, has] : there.of(why.track))
            if (next->offset <= has.newest().offset && !by->address.empty())
                from.push_back(by->address);
        if (!from.empty()) fetcher_.want(why, *next, base, from);
    }

    bool held_before(const auto& book, const holders& there, const track& which, std::uint64_t base,
                     std::uint64_t stable) const {
        const auto before = there.before(book.word().disk, which.partition);
        std::set<std::uint64_t> with;
        for (const auto& each : there.of(which))
            if (before.contains(each.by->word.disk) && each.claim.from <= base &&
                book.covers(which, each.claim, stable))
                with.insert(each.by->word.disk);
        return with.size() >= options_.copies;
    }

    struct waiting {
        stable_cut stable;
        gossip::time_point since;
        std::size_t helpers = 0;
    };

    blob_exchange exchange_;
    cut_fetcher fetcher_;
    std::map<track, waiting> waits_;
    worker_options options_;
};
using copier = basic_copier<>;

} // namespace joinery::stream::detail
