// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/search_tree.hpp"
#include "../merger.hpp"
#include "../repair/index_key.hpp"
#include "marks.hpp"
#include "record_stream.hpp"
#include "sweep_pass.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Serves the sweeps of other members; see sweep_client.
///
/// State      a session for each client: its stream, its context until the cut, and the entries
///            that it waits for.
/// Invariant  the cut is taken at one moment, and before any answer (rule B1). A request is served
///            only when the client's lane has room, so answers are fresh and the path paces them.
/// Cost       a call writes one answer for each client. A cut costs what its context lacks.
template <class Void = void> // so that only a program with an engine compiles it
class sweep_server {
public:
    bool is_idle() const { return count_open() == 0; }
    time_point next_deadline() const { return wake_; }
    void tick(time_point now) {
        if (now >= wake_) wake_ = (time_point::max)();
    }
    /// A member that stays, and has all own updates and all else that was here when this one began
    /// to leave; or `nobody`.
    member_id take_successor() { return std::exchange(successor_, nobody); }

    void handle(turn with, const member& from, const sweep_chunk& chunk) {
        session* client = find_or_open(with.peers, from, chunk.nonce);
        if (client == nullptr || client->stream.on_chunk(with.peers, chunk)) return;
        refuse(with.peers, from, *client);
    }
    void handle(turn with, const member& from, const sweep_ack& ack) {
        session* client = find_or_open(with.peers, from, ack.nonce);
        if (client == nullptr) return;
        // The client has chunks of a session that has timed out here. Two cuts must not mix.
        if (!client->has_cut && (ack.next != 0 || ack.seen != 0 || ack.missing.size() > 1))
            return refuse(with.peers, from, *client);
        client->stream.on_ack(with.peers, from, ack);
        client->stream.send_ack(with.peers, from);
    }

    /// `flags` are those of the own standing.
    void serve(turn with, std::uint8_t flags) {
        peer_table& peers = with.peers;
        const time_point silent_since =
            peers.now() - sweep_limits::silence * peers.settings.interval;
        sessions_.erase_if([&](auto& each) {
            const member* to = peers.find(each.first);
            if (to == nullptr ||
                (std::max)(each.second.heard, each.second.next_work) < silent_since)
                return true;
            if (each.second.is_open) serve(with, *to, each.second, flags);
            return false;
        });
    }
    /// A record may be lost, or the entries have other ids. Clients are refused and start again.
    void close_all() noexcept {
        for (auto& [number, client] : sessions_) client.is_open = false;
    }

private:
    static constexpr std::size_t max_open = 8;
    static constexpr std::size_t entries_a_ms = 2048; ///< looked at for one client, on average
    static constexpr std::size_t first_batch = 4;

    using stream_type = record_stream<Void>;
    struct session {
        stream_type stream;
        time_point heard, next_work;
        bool is_open = false; ///< a closed one is kept for a while, to refuse late messages
        std::vector<std::vector<std::byte>> context = {};
        std::size_t context_bytes = 0;
        bool has_cut = false;
        std::size_t max_blob = 0;
        std::optional<std::uint64_t> updates_at_cut = {};           ///< own ones, if it was leaving
        containers::column<state_port::held_entry> unanswered = {}; ///< of the current fetch
        bool is_complete = true;                                    ///< that fetch, so far
        std::size_t batch = first_batch;                            ///< entries of the next answer
    };

    /// Null if this sweep is not served.
    session* find_or_open(peer_table& peers, const member& from, std::uint32_t nonce) {
        session& client = sessions_[from.number];
        if (server_nonce(nonce) < client.stream.nonce()) return nullptr; // a late message
        if (client.stream.nonce() != server_nonce(nonce)) {
            const time_point next_work =
                client.stream.nonce() == 0 ? peers.now() : client.next_work;
            client = {stream_type(server_nonce(nonce)), peers.now(), next_work};
            client.is_open = count_open() < max_open &&
                             index_key::is_shared(from.schema, peers.members.self.schema);
        }
        client.heard = peers.now();
        if (client.is_open) return &client;
        refuse(peers, from, client);
        return nullptr;
    }
    std::size_t count_open() const {
        std::size_t count = 0;
        for (const auto& [number, client] : sessions_) count += client.is_open ? 1 : 0;
        return count;
    }
    /// This also acknowledges a done_record.
    static void refuse(peer_table& peers, const member& to, session& client) {
        client = {stream_type(client.stream.nonce()), client.heard, client.next_work};
        peers.send(to, sweep_chunk{{client.stream.nonce()}});
    }
    /// The pause ends before the client would give up, however large the state is.
    static void charge(const peer_table& peers, session& client, std::size_t entries) {
        const duration each = duration(std::chrono::milliseconds(1)) / duration::rep{entries_a_ms};
        const time_point earliest = peers.now() - std::chrono::milliseconds(2);
        const time_point latest = peers.now() + sweep_limits::silence / 2 * peers.settings.interval;
        const duration pause = each * static_cast<duration::rep>(entries);
        client.next_work = (std::min)((std::max)(client.next_work, earliest) + pause, latest);
    }

    void serve(turn with, const member& to, session& client, std::uint8_t flags) {
        if (!client.stream.flush(with.peers, to)) return;
        if (client.unanswered.empty() && client.stream.peek() == nullptr) return;
        if (!with.state.can_repair()) return;
        if (with.peers.now() >= client.next_work) {
            if (client.unanswered.empty() && !on_record(with, to, client, flags))
                return refuse(with.peers, to, client);
            if (!client.unanswered.empty()) answer_some(with, to, client);
            client.stream.flush(with.peers, to);
        }
        const time_point soon = with.peers.now() + std::chrono::microseconds(100);
        if (!client.unanswered.empty() || client.stream.peek() != nullptr)
            wake_ = (std::min)(wake_, (std::max)(client.next_work, soon));
    }
    /// False if the session ends.
    bool on_record(turn with, const member& from, session& client, std::uint8_t flags) {
        const auto record = client.stream.read();
        const bool precedes_cut =
            record.kind() == sweep_record::context || record.kind() == sweep_record::open;
        if (precedes_cut == client.has_cut) return false;
        switch (record.kind()) {
            case sweep_record::context: {
                context_record part;
                return record.decode(part) && add_context(client, part.delta);
            }
            case sweep_record::open: {
                open_record request;
                return record.decode(request) && cut(with, from, client, request, flags);
            }
            case sweep_record::describe: {
                describe_record request;
                return record.decode(request) && describe(with, from, client, request);
            }
            case sweep_record::fetch: {
                fetch_record request;
                return record.decode(request) && begin_fetch(with, from, client, request);
            }
            case sweep_record::done:
                if (done_record done; record.decode(done) && done.is_complete != 0 &&
                                      client.updates_at_cut == with.peers.stats.updates)
                    successor_ = from.number;
                return false;
            default: return false;
        }
    }

    static bool add_context(session& client, bytes_view part) {
        client.context.emplace_back(part.begin(), part.end());
        client.context_bytes += (std::max)(part.size(), sweep_limits::least_part_cost);
        return client.context_bytes <= sweep_limits::context_bytes;
    }
    static bool cut(turn with, const member& to, session& client, const open_record& request,
                    std::uint8_t flags) {
        peer_table& peers = with.peers;
        const auto max_blob = std::min<std::uint64_t>(request.max_blob, peers.settings.max_blob);
        client.max_blob = (std::max)(wire::as_size(max_blob), peers.room());
        client.has_cut = true;
        if ((flags & standing::leaving) != 0) client.updates_at_cut = peers.stats.updates;
        with.state.cut_cancellations(
            std::exchange(client.context, {}), sweep_limits::part_bytes,
            [&](bytes_view part) { client.stream.write(peers, to, cancelled_record{part}); });
        cut_record result{flags, own_marks(with), {}};
        for (const std::uint32_t id : with.state.fields())
            result.fields.push_back({id, with.state.index(id)->root().lo});
        client.stream.write(peers, to, result);
        if (with.state.has_dots()) charge(peers, client, with.state.size() + client.context_bytes);
        return true;
    }
    static bool describe(turn with, const member& to, session& client,
                         const describe_record& request) {
        if (request.ranges.size() > sweep_limits::ranges) return false;
        description_record result;
        for (const field_range& each : request.ranges) {
            const merkle::keyed_index* index = with.state.index(each.field);
            if (index == nullptr || !each.range().valid()) return false;
            result.summaries.push_back(sweep_pass<Void>::summarize(*index, each.range()));
        }
        client.stream.write(with.peers, to, result);
        charge(with.peers, client, 4 * sweep_limits::fanout * request.ranges.size());
        return true;
    }
    static bool begin_fetch(turn with, const member& from, session& client,
                            const fetch_record& request) {
        const state_port& state = with.state;
        const merkle::keyed_index* index = state.index(request.field);
        if (index == nullptr || request.entries.size() > sweep_limits::entries) return false;
        containers::tree_set<crdt::entry_id> named;
        for (const auto& [id, version, held] : request.entries) {
            if (!named.insert(id).second) return false;
            if (sweep_pass<Void>::version_of(*index, id) == version) continue;
            const auto has = held.empty() ? state_port::asker::has_nothing : state.read_held(held);
            if (has == state_port::asker::malformed) return false;
            client.unanswered.push_back({id, {}});
            if (has == state_port::asker::has_some && state.has_dots())
                client.unanswered.back().dots.assign(held.begin(), held.end());
        }
        client.is_complete = true;
        if (client.unanswered.empty()) client.stream.write(with.peers, from, fetched_record{1});
        return true;
    }
    static void answer_some(turn with, const member& to, session& client) {
        state_port::question question;
        question.max_blob = client.max_blob;
        const std::size_t count = (std::min)(client.batch, client.unanswered.size());
        for (std::size_t left = count; left > 0; --left, client.unanswered.pop_back()) {
            state_port::held_entry& entry = client.unanswered.back();
            if (entry.dots.empty())
                question.ids.push_back(entry.id);
            else
                question.entries.push_back(std::move(entry));
        }
        std::size_t bytes = 0;
        const auto write = [&](std::size_t, bytes_view part, bytes_view guard) {
            bytes += part.size();
            if (part.size() <= client.max_blob)
                return client.stream.write(with.peers, to, entries_record{{part, guard}});
            client.is_complete = false;
            with.peers.too_large(part.size());
        };
        const std::size_t room = (std::min)(sweep_limits::part_bytes, client.max_blob);
        const std::size_t looks = with.state.answer({&question, 1}, room, write);
        charge(with.peers, client, looks);
        // A type that is walked for each answer gets larger ones.
        const std::size_t target = (std::max)(sweep_limits::part_bytes * 3 / 4, 8 * looks);
        client.batch = std::clamp<std::size_t>(target / (bytes / count + 1), 1, 8 * count);
        if (client.unanswered.empty())
            client.stream.write(with.peers, to, fetched_record{client.is_complete});
    }

    containers::tree_map<member_id, session> sessions_;
    member_id successor_ = nobody;
    time_point wake_ = (time_point::max)();
};

} // namespace joinery::gossip::detail
