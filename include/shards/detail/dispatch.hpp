// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absence.hpp"
#include "admission.hpp"
#include "coordinator.hpp"
#include "lifecycle.hpp"
#include "queries.hpp"
#include "replication.hpp"
#include "router.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace joinery::shards::detail {

/// The parts of a node that exchange messages, and which of them gets each.
///
/// Invariant  a part gets only messages whose shards and enumerators are in range.
struct dispatch {
    dispatch(const site& its, const gossip::config& settings, std::size_t expect)
        : at(its),
          lifecycle(its, views, replication, settings, expect),
          absence(its, views, replication, settings) {}

    site at;
    detail::views views{at};
    detail::spares spares{at, views};
    detail::replication replication{at, views, spares};
    detail::coordinator coordinator{at, views, replication, spares};
    detail::pacer pacer;
    detail::queries queries{at, views, pacer.folds};
    detail::router router{at};
    detail::lifecycle lifecycle;
    detail::absence absence;
    detail::admission admission{at, views, lifecycle, coordinator, queries, pacer.calls};

    bool has_backlog() const { return !admission.is_idle() || !queries.is_idle(); }
    /// Precedes the messages of a tick.
    void begin_tick() {
        pacer.begin_tick(at.env.now, !admission.is_idle(), !queries.is_idle());
        absence.check_silence();
    }

    /// False if the batch is of another layout or a message is malformed; the rest is not read.
    bool take(member from, bytes_view batch) {
        wire::reader r(batch, received_limits);
        if (r.fixed32() != at.env.layout.fingerprint()) return false;
        const bool is_first = !std::exchange(at.peers[from].has_spoken, true);
        if (is_first && !spares.empty()) replication.sweep(at.env.now);
        wire::reader ahead(r.ahead(), received_limits);
        for (std::size_t count = 0; r.left() > 0; ++count) {
            if (count % store::max_prefetched == 0) prefetch(ahead);
            const auto what = static_cast<kind>(r.u8());
            const std::byte* end = r.narrow(r.length());
            if (!r.ok() || !take(from, what, r)) return false;
            r.raw(r.left());
            r.widen(end);
        }
        return r.ok();
    }

private:
    /// Overlaps the cache misses of the next messages. These are only hints, so it checks nothing.
    void prefetch(wire::reader& r) {
        names_.clear();
        acks_.clear();
        replies_.clear();
        change pushed;
        for (std::size_t left = store::max_prefetched; left > 0 && r.left() > 0; --left) {
            const auto what = static_cast<kind>(r.u8());
            const std::byte* end = r.narrow(r.length());
            if (what == kind::ack || what == kind::reply) {
                (what == kind::ack ? acks_ : replies_).push_back(r.varint());
            } else if (what == kind::extended_request || what == kind::push) {
                r.varint(); // the tag
                r.varint(); // a request's verb, or the length of a push's change
                if (what == kind::push && read_parts(r, pushed)) names_.push_back(pushed.name);
                if (what != kind::push && r.varint() == 0)
                    names_.push_back(text_of(r.raw(r.length())));
            }
            r.raw(r.left());
            r.widen(end);
        }
        at.store.prefetch(names_);
        coordinator.prefetch(acks_);
        router.prefetch(replies_);
    }
    std::vector<std::string_view> names_;
    std::vector<std::uint64_t> acks_, replies_; ///< their tags

    bool take(member from, kind what, wire::reader& body) {
        const auto to = [&]<class Message>(Message came, auto& part) {
            if (!read_parts(body, came) || body.left() != 0 || !is_valid(came)) return false;
            part.on(from, std::move(came));
            return true;
        };
        switch (what) {
            case kind::ping: return at.peers.send(from, bare<kind::pong>{}), true;
            case kind::pong: return router.wake(), true;
            case kind::goodbye: return at.peers[from].is_leaving = true;
            case kind::stalled: return at.peers[from].stalled_until = at.env.now + seconds(2), true;
            case kind::request: return to(request{}, admission);
            case kind::extended_request: return to(extended_request{}, admission);
            case kind::reply: return to(reply{}, router);
            case kind::push: return to(push{}, *this);
            case kind::ack: return to(ack{}, coordinator);
            case kind::report: return to(report{}, replication);
            case kind::confirm: return to(confirm{}, replication);
            case kind::pull: return to(pull{}, replication);
            case kind::answer: return to(answer{}, replication);
            case kind::digest: return to(digest{}, replication);
            case kind::hello: return to(hello{}, at.peers);
            case kind::load: return to(load{}, at.peers);
            case kind::missed: return to(bare<kind::missed>{}, absence);
            case kind::refresh: return to(refresh{}, absence);
            case kind::refreshed: return to(refreshed{}, absence);
            case kind::spare: return to(spare{}, spares);
        }
        return true; // of a later version
    }

    void on(member from, const push& came) { coordinator.on(from, came, lifecycle.takes_copies()); }

    bool is_shard(shard_id shard) const { return shard < at.env.layout.shards; }
    template <class Message>
    bool is_valid([[maybe_unused]] const Message& came) const {
        if constexpr (requires { came.shard; })
            return is_shard(came.shard);
        else
            return true;
    }
    bool is_valid(const request& came) const {
        const bool has_shards = came.does == verb::fold || came.does == verb::accept_loss;
        return came.does <= verb::accept_loss && came.need <= grade::current &&
               came.name.size() <= options::max_name && came.body.size() <= options::max_command &&
               came.copies <= at.env.layout.replicas && came.shards.empty() != has_shards &&
               came.shards.size() <= request::max_shards &&
               std::ranges::all_of(came.shards, [&](shard_id each) { return is_shard(each); });
    }
    bool is_valid(const extended_request& came) const {
        return is_valid(static_cast<const request&>(came)) &&
               came.preferred.size() <= request::max_preferred;
    }
    bool is_valid(const spare& came) const { // the id must not run out of numbers
        return is_shard(came.shard) && came.last.counter <= crdt::max_count / 2;
    }
    static bool is_valid(const reply& came) {
        const auto is_dot = [](const crdt::dot& its) { return its.counter - 1 < crdt::max_count; };
        return came.ended < outcome::unknown && came.of_copy <= grade::current &&
               came.why <= reason::too_large && came.written.number <= crdt::max_count &&
               std::ranges::all_of(more_dots(came.written), is_dot);
    }
};

} // namespace joinery::shards::detail
