// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/aside.hpp"
#include "../../../containers/column.hpp"
#include "../../../containers/search_tree.hpp"
#include "../early_deltas.hpp"
#include "../merger.hpp"
#include "../repair/entry_transfer.hpp"
#include "marks.hpp"
#include "record_stream.hpp"
#include "sweep_pass.hpp"

#include <algorithm>
#include <cassert>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// A sweep brings all that one member had at one moment, the *cut*, while both keep changing.
///
/// The server first sends the cancellations that this context lacks, and its *marks*: the items
/// that it has. One pass then settles each entry. What replaced a cancelled dot lies in the same
/// entry, so after the pass the cancellations can be merged, and the marks count as received.
///
/// State      one sweep: its stream, its pass, the cut.
/// Invariant  a field's cancellations are merged only once all its entries are settled (rule B3).
///            A sweep that is given up keeps the entries that it has brought, and nothing else.
/// Cost       a round trip for the cut, one for each level of the index, and one for the entries.
template <class Void = void> // so that only a program with an engine compiles it
class sweep_client {
public:
    /// Whose state is here now, if anybody's, and the flags of that member's standing at the cut.
    struct completion {
        member_id from = nobody;
        std::uint8_t flags = 0;
    };

    bool is_idle() const { return !sweep_; }
    time_point next_deadline() const { return sweep_ ? sweep_->next_ack : (time_point::max)(); }

    void begin(turn with, const member& server) {
        assert(is_idle() && with.state.can_repair());
        peer_table& peers = with.peers;
        nonce_ += 2;
        sweep_ = sweep{server.number, stream_type(nonce_), peers.now(),
                       peers.now() + ack_period(peers, server)};
        peers.schedule.sweeps.on_begin(server.number, peers.now());
        // A much smaller state has fewer cancellations than this one has entries to ask about.
        const bool is_small =
            peers.record_of(server).size() + peer_record::size_unit < with.state.size() / 2;
        sweep_->pass.fetches_own_entries = with.state.has_dots() && !is_small;
        if (sweep_->pass.fetches_own_entries) write_context(with, server);
        sweep_->stream.write(peers, server, open_record{peers.settings.max_blob});
    }

    void handle(turn with, const member& from, const sweep_chunk& chunk) {
        if (!is_current(from, chunk.nonce)) return;
        if (sweep_->has_ended && chunk.count != 0) return;
        const time_point now = with.peers.now();
        if (!sweep_->stream.has_chunk(chunk.number)) sweep_->progress = now;
        sweep_->next_ack = (std::min)(sweep_->next_ack, now + ack_period(with.peers, from));
        if (!sweep_->stream.on_chunk(with.peers, chunk)) give_up(with);
    }
    void handle(turn with, const member& from, const sweep_ack& ack) {
        if (!is_current(from, ack.nonce)) return;
        if (sweep_->stream.on_ack(with.peers, from, ack) && !sweep_->has_ended)
            sweep_->progress = with.peers.now();
    }

    /// Merges what has come. Programs read the state beside tick(), so this follows a datagram.
    /// `own_flags` are those of the own standing.
    completion advance(turn with, std::uint8_t own_flags) {
        member* server = sweep_ && !sweep_->has_ended ? with.peers.find(sweep_->server) : nullptr;
        if (server == nullptr || !with.state.can_repair()) return {};
        for (std::size_t bytes = 0; bytes < bytes_a_datagram;) {
            if (is_settled() && sweep_->cancelled.empty()) return finish(with, *server, own_flags);
            if (!is_settled() && !may_read(with.peers)) return {};
            const auto record = is_settled() ? last_cancelled() : sweep_->stream.read();
            if (!on_record(with, *server, record)) {
                give_up(with);
                return {};
            }
            write_requests(with, *server);
            sweep_->progress = with.peers.now();
            bytes += record.bytes.size();
        }
        sweep_->stream.send_ack(with.peers, *server); // its answer continues the work
        return {};
    }
    void flush(turn with) {
        const member* server = sweep_ ? with.peers.find(sweep_->server) : nullptr;
        if (server == nullptr) return;
        sweep_->stream.flush(with.peers, *server);
        if (!sweep_->has_cut || sweep_->has_ended || !with.peers.schedule.is_catching_up()) return;
        if (!std::exchange(sweep_->skips_items, true)) skip_marks(with, sweep_->cut.marks);
    }
    void tick(turn with) {
        peer_table& peers = with.peers;
        if (peers.now() < next_deadline()) return;
        const member* server = peers.find(sweep_->server);
        const duration interval = peers.settings.interval;
        if (server == nullptr || peers.schedule.sweeps.is_overdue(peers.now()) ||
            peers.now() >= sweep_->progress + sweep_limits::silence * interval)
            return give_up(with);
        const duration period = ack_period(peers, *server);
        const duration backoff = period * (1 << (std::min)(sweep_->stream.idle_acks(), 4U));
        sweep_->next_ack = peers.now() + std::clamp(interval, period, backoff);
        sweep_->stream.send_ack(peers, *server);
    }
    void give_up(turn with) noexcept {
        if (sweep_ && !sweep_->has_ended) end(with, sweep_outcome::failed);
        sweep_.reset();
    }
    /// For when the schedule and the relay begin anew too.
    void forget() { sweep_.reset(); }

private:
    static constexpr std::size_t bytes_a_datagram = 2 * sweep_limits::part_bytes;
    static constexpr std::size_t max_cancelled = std::size_t{64} << 20U;
    static constexpr std::size_t max_delayed = std::size_t{1} << 20U;
    static constexpr std::size_t max_fetches = 2; ///< in flight
    static constexpr std::size_t least_batch = 16;

    using stream_type = record_stream<Void>;
    using record_type = typename stream_type::record;
    struct fetch {
        std::uint32_t field = 0;
        time_point sent;
        std::size_t bytes = 0; ///< of its answer so far
    };
    struct sweep {
        member_id server = nobody;
        stream_type stream;
        time_point progress, next_ack;
        sweep_pass<Void> pass = {};
        bool has_cut = false;
        cut_record cut = {};
        containers::column<record_type> cancelled = {};
        std::size_t overhead = 0; ///< bytes of the context and the cut
        containers::column<fetch> fetches = {};
        std::size_t batch = 4 * least_batch; ///< entries of the next fetch
        containers::tree_set<std::uint32_t> unsettled_fields = {};
        sweep_outcome outcome = sweep_outcome::complete; ///< at best
        bool skips_items = false;
        bool has_repaired = false;
        bool has_ended = false; ///< only the done_record is left to deliver
    };

    static duration ack_period(const peer_table& peers, const member& server) {
        const duration interval = peers.settings.interval;
        return std::clamp<duration>(server.known.round_trip * 3 / 2, interval / 8, 4 * interval);
    }
    bool is_current(const member& from, std::uint32_t nonce) const {
        return sweep_ && from.number == sweep_->server && nonce == server_nonce(nonce_);
    }
    bool is_settled() const {
        return sweep_->has_cut && sweep_->pass.is_done() && sweep_->fetches.empty();
    }
    /// Entries can hold half of an update, so they wait for the items in flight: see early_deltas.
    /// On a full link descriptions wait too, so that what those items bring is not fetched.
    bool may_read(const peer_table& peers) const {
        const record_type* next = sweep_->stream.peek();
        if (next == nullptr) return false;
        const bool may_wait =
            next->kind() == sweep_record::entries ||
            (next->kind() == sweep_record::description && peers.schedule.is_link_full(peers.now()));
        if (!may_wait || sweep_->has_repaired) return true;
        if (peers.schedule.is_catching_up() || !peers.schedule.gossip_works()) return true;
        return sweep_->stream.unread_bytes() > max_delayed ||
               peers.now() >= next->arrival + early_deltas::answer_delay(peers);
    }
    /// From the last, so that the context closes its gaps without moving the others.
    record_type last_cancelled() {
        record_type last = std::move(sweep_->cancelled.back());
        sweep_->cancelled.pop_back();
        return last;
    }
    void limit_outcome(sweep_outcome best) { sweep_->outcome = (std::min)(sweep_->outcome, best); }
    void leave_unsettled(std::uint32_t field, sweep_outcome best) {
        sweep_->unsettled_fields.insert(field);
        limit_outcome(best);
    }

    // Requests

    /// Any part of the context will do: the cut only grows by what is left out.
    void write_context(turn with, const member& server) {
        std::size_t cost = 0;
        with.state.cut_context(0, sweep_limits::part_bytes, [&](bytes_view part) {
            cost += (std::max)(part.size(), sweep_limits::least_part_cost);
            if (cost > sweep_limits::context_bytes || part.size() > sweep_limits::part_bytes)
                return;
            sweep_->overhead += part.size();
            sweep_->stream.write(with.peers, server, context_record{part});
        });
    }
    void write_requests(turn with, const member& server) {
        for (;;) {
            if (const auto question = sweep_->pass.next_question(); !question.ranges.empty()) {
                sweep_->stream.write(with.peers, server, question);
                continue;
            }
            if (sweep_->fetches.size() >= max_fetches) return;
            const auto batch = sweep_->pass.next_batch(sweep_->batch);
            if (batch.ids.empty()) return;
            write_fetch(with, server, batch.field, batch.ids);
        }
    }
    void write_fetch(turn with, const member& server, std::uint32_t field,
                     const std::vector<crdt::entry_id>& ids) {
        std::vector<std::vector<std::byte>> held;
        with.state.held_by_entry(
            ids, [&](bytes_view dots) { held.emplace_back(dots.begin(), dots.end()); });
        held.resize(ids.size());
        for (std::size_t next = 0; next < ids.size();) {
            fetch_record request{field, {}};
            for (std::size_t bytes = 0; next < ids.size() && bytes < sweep_limits::record_bytes / 2;
                 ++next) {
                const auto version =
                    sweep_pass<Void>::version_of(*with.state.index(field), ids[next]);
                request.entries.push_back(
                    {ids[next], version, version == 0 ? bytes_view() : held[next]});
                bytes += held[next].size();
            }
            sweep_->stream.write(with.peers, server, request);
            sweep_->fetches.push_back({field, with.peers.now()});
        }
    }

    // Answers. Each function returns false if the server has broken the protocol.

    bool on_record(turn with, member& server, const record_type& record) {
        switch (record.kind()) {
            case sweep_record::cancelled: {
                cancelled_record part;
                if (!record.decode(part)) return false;
                if (sweep_->has_cut)
                    return is_settled() && merge_cancelled(with, server, part.delta);
                sweep_->cancelled.push_back(record);
                sweep_->overhead += record.bytes.size() + 2 * sizeof record;
                return sweep_->overhead <= max_cancelled;
            }
            case sweep_record::cut: {
                sweep_->overhead += record.bytes.size();
                return !sweep_->has_cut && record.decode(sweep_->cut) &&
                       on_cut(with, server, sweep_->cut);
            }
            case sweep_record::description: {
                description_record description;
                return record.decode(description) &&
                       sweep_->pass.on_description(with.state, description);
            }
            case sweep_record::entries: {
                entries_record entries;
                return !sweep_->fetches.empty() && record.decode(entries) &&
                       merge_entries(with, server, entries);
            }
            case sweep_record::fetched: {
                fetched_record end;
                if (sweep_->fetches.empty() || !record.decode(end)) return false;
                on_fetched(with.peers, server, end);
                return true;
            }
            default: return false;
        }
    }
    bool on_cut(turn with, const member& server, const cut_record& cut) {
        if (cut.marks.size() > sweep_limits::marks) return false;
        containers::tree_set<std::uint32_t> named;
        for (const auto& [id, root] : cut.fields) {
            const merkle::keyed_index* index = with.state.index(id);
            if (index == nullptr) {
                if (root != 0) limit_outcome(sweep_outcome::known_fields);
            } else if (!named.insert(id).second) {
                return false;
            } else if (entry_transfer<Void>::is_left_out(with, server, id)) {
                leave_unsettled(id, sweep_outcome::known_fields);
            } else if (index->root().lo != root) {
                sweep_->pass.add_field(id);
            }
        }
        sweep_->has_cut = true;
        return true;
    }
    bool merge_entries(turn with, member& server, const entries_record& entries) {
        const std::uint32_t field = sweep_->fetches.front().field;
        sweep_->fetches.front().bytes += entries.part.size();
        if (!entries.guard.empty() && with.state.has_seen(entries.guard) == state_port::seen::no) {
            leave_unsettled(field, sweep_outcome::failed);
            return true;
        }
        const auto result = with.merger.take(with, server, entries.part, delta_of::answer);
        with.peers.stats.entries_repaired += result.changed;
        sweep_->has_repaired = sweep_->has_repaired || result.changed != 0;
        if (result.what != merger::outcome::joined)
            leave_unsettled(field, sweep_outcome::failed);
        else if (result.partial)
            leave_unsettled(field, sweep_outcome::known_fields);
        return result.what != merger::outcome::malformed;
    }
    /// On a slow link the batches stay small, so that their versions are fresh. Items make many
    /// entries equal meanwhile, and those are not sent.
    void on_fetched(const peer_table& peers, const member& server, const fetched_record& end) {
        const fetch ended = sweep_->fetches.front();
        sweep_->fetches.erase(sweep_->fetches.begin());
        if (end.is_complete == 0) leave_unsettled(ended.field, sweep_outcome::failed);
        const duration target = peers.settings.interval + 2 * ack_period(peers, server);
        if (peers.now() < ended.sent + target || ended.bytes < sweep_limits::part_bytes / 4)
            sweep_->batch = (std::min)(2 * sweep_->batch, sweep_limits::entries);
        else if (ended.bytes > sweep_limits::part_bytes / 2)
            sweep_->batch = (std::max)(sweep_->batch / 2, least_batch);
    }
    bool merge_cancelled(turn with, member& server, bytes_view part) {
        std::vector<std::byte> rest(part.begin(), part.end());
        for (const std::uint32_t field : with.state.fields())
            if (sweep_->unsettled_fields.contains(field))
                rest = with.state.without_dots_of(field, rest);
        const auto result = with.merger.take(with, server, rest, delta_of::piece);
        if (result.partial) limit_outcome(sweep_outcome::known_fields);
        return result.what == merger::outcome::joined;
    }

    // The end

    completion finish(turn with, const member& server, std::uint8_t own_flags) {
        const sweep_outcome outcome = sweep_->outcome;
        const bool is_complete = outcome == sweep_outcome::complete;
        const bool stays = (own_flags & standing::leaving) == 0;
        sweep_->stream.write(with.peers, server, done_record{is_complete && stays});
        end(with, outcome);
        if (outcome == sweep_outcome::failed) return {};
        confirm_marks(with, server, sweep_->cut.marks, is_complete);
        return completion{server.number, sweep_->cut.flags};
    }
    void end(turn with, sweep_outcome outcome) noexcept {
        peer_table& peers = with.peers;
        sweep_->has_ended = true;
        with.dissemination.relay.end_skipping();
        ++(outcome == sweep_outcome::failed ? peers.stats.sweeps_given_up : peers.stats.sweeps);
        peers.schedule.sweeps.on_end(outcome, sweep_->overhead, peers.now());
        if (sweep_->has_repaired) peers.report(incident::repaired);
    }

    containers::aside<sweep> sweep_;
    std::uint32_t nonce_ = 0; ///< of the latest sweep
};

} // namespace joinery::gossip::detail
