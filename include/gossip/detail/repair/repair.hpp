// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/search_tree.hpp"
#include "../../../merkle/reconciler.hpp"
#include "../../../merkle/responder.hpp"
#include "entry_transfer.hpp"
#include "index_key.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <utility>

namespace joinery::gossip::detail {

/// Finds with a member the entries that differ, field by field, in sessions of merkle::reconciler.
///
/// State      the sessions begun here, at most max_sessions; the responder of those begun elsewhere
///            has none.
/// Invariant  a session is of one field; one that does not get on is given up. Each side tells the
///            other what it alone holds, and is asked for it. The index is suspended only while no
///            session is open and no question waits.
/// Cost       bounded per datagram received: what answers it is at most max_replies datagrams and
///            the ids of the entries found.
/// Source     Merkle anti-entropy, DeCandia et al. 2007; sketches as in merkle::reconciler.
template <class = void> // so that only a program with an engine compiles it
class repair {
public:
    entry_transfer<> entries;

    /// Whether the index can serve a repair now. If not, it catches up in the next ticks.
    bool demand_index(turn with) {
        keep_index_ = keep_intervals;
        if (next_step_ == (time_point::max)() && !with.state.can_repair()) resume_index(with);
        return with.state.can_repair();
    }
    time_point next_deadline() const { return (std::min)(next_step_, entries.next_answer()); }
    void tick(turn with) {
        if (with.peers.now() < next_step_) return;
        resume_index(with);
        if (!with.state.can_repair()) return;
        for (const auto& [key, rest] : std::exchange(postponed_, {}))
            if (member* other = with.peers.find(key.first)) begin(with, *other, key.second, rest);
    }

    bool compares(const member& other) const {
        const auto at = sessions_.lower_bound({other.number, 0});
        return at != sessions_.end() && at->first.first == other.number;
    }
    /// Compares each field. `rest` says that neither state is changing.
    void begin(turn with, member& other, bool rest) {
        if (with.peers.record_of(other).history.repairing.vain > 1) with.peers.search_path(other);
        const bool same_types = other.schema == with.peers.members.self.schema;
        demand_index(with); // both sides catch up at the same time
        if (same_types && with.state.fields().size() == 1)
            begin(with, other, with.state.fields().front(), rest);
        else
            send_fields(with, other);
    }
    void handle(turn with, member& from, const fields_message& message) {
        if (with.merger.holds(with, from) || is_compared(with, from) || !names_alike(with, from))
            return;
        containers::tree_set<std::uint32_t> met;
        pace& contexts = with.peers.record_of(from).contexts;
        const bool compares_contexts = contexts.due(with.peers.now());
        for (const auto& theirs : message.fields) {
            const merkle::keyed_index* index = with.state.index(theirs.id);
            if (index == nullptr || !met.insert(theirs.id).second) continue;
            if (entry_transfer<>::is_left_out(with, from, theirs.id)) continue;
            if (merkle::truncated(index->root(), message.salt) != theirs.root)
                begin(with, from, theirs.id, with.merger.is_quiet(with.peers, with.dissemination));
            else if (compares_contexts &&
                     salted_context(with, theirs.id, message.salt) != theirs.context)
                entries.send_context_pieces(with, from, theirs.id);
        }
        if (compares_contexts)
            contexts.started(with.peers.now(), with.peers.settings.interval, message.salt, 0);
    }
    void handle(turn with, member& from, const question_message& message) {
        const merkle::keyed_index* index = with.state.index(message.field);
        if (with.merger.holds(with, from) || index == nullptr) return;
        if (!names_alike(with, from)) return;
        if (entry_transfer<>::is_left_out(with, from, message.field)) return;
        if (!demand_index(with)) {
            // The member may give up before the index is current, so this side then asks.
            const bool rest = with.merger.is_quiet(with.peers, with.dissemination);
            if (with.peers.settings.repair) begin(with, from, message.field, rest);
            return;
        }
        if (!entries.has_room(with, from)) return;
        if (!is_survey(message)) {
            if (!gives_way(with, from, message.field)) return;
            repair_schedule::on_question(with.peers.record_of(from).history, with.peers.now());
        }
        if (secret_ == 0) secret_ = with.peers.chance().next() | 1U;
        const merkle::responder answering(secret_, allowed(with));
        const auto made =
            answering.receive(*index, message.frame, from.number, merkle::responder::trust::member);
        if (!made.accepted && made.frames.empty())
            return with.peers.refuse(receipt::status::malformed);
        for (const auto& frame : made.frames) {
            ++with.peers.stats.session_frames;
            with.peers.send(from, reply_message{message.field, frame}, traffic_class::bulk);
        }
        entry_transfer<>::ids found;
        for (const auto& each : made.found) found.push_back(each.id);
        entries.send_differences(with, from, message.field, found);
    }
    void handle(turn with, member& from, const reply_message& message) {
        const auto at = sessions_.find({from.number, message.field});
        if (at == sessions_.end() || with.merger.holds(with, from)) return;
        session& each = at->second;
        const auto made = each.asking.receive(*with.state.index(message.field), message.frame);
        if (made.accepted) {
            each.vain = 0;
            each.retry_at = with.dissemination.retry_deadline(with.peers, from);
        }
        each.note_progress();
        for (const auto& found : made.found) each.untold.push_back(found.id);
        go_on(with, at->first, each, from);
        if (each.is_over()) end(with, at);
    }
    /// Sends what has waited for room: answers first, then what sessions have found.
    void send_more(turn with) {
        entries.answer_questions(with);
        for (auto& [key, each] : sessions_)
            if (const member* other = with.peers.find(key.first); other != nullptr && each.waits)
                go_on(with, key, each, *other);
    }
    void end_sessions(const member& other) {
        sessions_.erase_if([&](const auto& each) { return each.first.first == other.number; });
    }
    /// After a failed allocation: an interrupted session may never finish, and blocks the next.
    void drop_sessions() noexcept { sessions_.clear(); }
    /// To be called once an interval: repeats what was lost, gives up what does not get on.
    void go_on(turn with) {
        entries.begin_interval(with);
        if (!sessions_.empty() || entries.has_questions() || next_step_ != (time_point::max)())
            keep_index_ = keep_intervals;
        else if (keep_index_ > 0)
            --keep_index_;
        else
            with.state.suspend_index();
        for (auto at = sessions_.begin(); at != sessions_.end();) {
            auto& [key, each] = *at;
            member* other = with.peers.find(key.first);
            const bool gone = other == nullptr || with.merger.holds(with, *other);
            if (!gone && !each.waits && with.peers.now() >= each.retry_at) {
                // A member that answers asks has no room for this question yet.
                const time_point answered = with.peers.record_of(*other).answered;
                if (answered + with.peers.settings.interval <= with.peers.now() && ++each.vain > 1)
                    with.peers.search_path(*other);
                each.asking.retry(*with.state.index(key.second));
                go_on(with, key, each, *other);
            }
            at = gone || each.vain >= max_vain || each.is_over() ? end(with, at) : std::next(at);
        }
    }

private:
    using reconciler = merkle::reconciler<merkle::keyed_index>;

    static constexpr int keep_intervals = 10;       ///< for which an unused index stays current
    static constexpr std::uint64_t busy_turns = 24; ///< of a busy session without progress
    static constexpr std::size_t max_sessions = 64; ///< at once
    static constexpr std::size_t max_bytes = 16U << 20U; ///< of a session
    static constexpr unsigned max_rounds = 1024;         ///< of a session
    static constexpr unsigned max_vain = 6;              ///< retries without any answer
    static constexpr std::size_t max_found = 4096;       ///< entries of one frame
    static constexpr std::size_t max_steps = 1U << 16U;  ///< for one frame
    static constexpr std::size_t fields_overhead = 1 + 8 + 3;
    static constexpr double least_progress = 0x1p-16; ///< of the id space

    using session_key = std::pair<member_id, std::uint32_t>; ///< and the field
    struct session {
        reconciler asking{0};
        time_point retry_at;
        unsigned vain = 0;            ///< retries since the last answer
        entry_transfer<>::ids untold; ///< found, and still to be told to the member
        bool waits = false;           ///< for room to send
        bool busy = false;            ///< it was begun while the states were changing
        double compared = 0;
        std::uint64_t advanced = 0; ///< the turn in which `compared` last grew

        void note_progress() {
            if (asking.compared() < compared + least_progress) return;
            compared = asking.compared();
            advanced = asking.turns();
        }
        bool is_over() const {
            // An entry that changes all the time never comes out equal.
            const bool circles = busy && asking.turns() > advanced + busy_turns;
            return (circles || asking.status() != reconciler::state::running) && untold.empty();
        }
    };
    using sessions = containers::tree_map<session_key, session>;

    void resume_index(turn with) {
        next_step_ = with.peers.now() + std::chrono::milliseconds(1);
        with.state.resume_index();
        if (with.state.can_repair()) next_step_ = (time_point::max)();
    }
    /// No datagram is answered by more than max_replies of them.
    static merkle::options allowed(turn with) {
        merkle::options made;
        made.frame_limit = with.peers.room() - question_message::overhead;
        made.credit = made.max_credit = (dissemination::max_replies - 8) * made.frame_limit;
        made.max_rounds = max_rounds;
        made.max_found = max_found;
        made.max_bytes = max_bytes;
        made.max_steps = max_steps;
        return made;
    }
    // Several fields, or those of another version of the type: the member begins with what differs.
    static void send_fields(turn with, const member& to) {
        const std::size_t fit =
            (with.peers.room() - fields_overhead) / fields_message::field_standing::bytes;
        fields_message message{with.peers.chance().next(), {}};
        for (const std::uint32_t id : with.state.fields()) {
            if (entry_transfer<>::is_left_out(with, to, id)) continue;
            message.fields.push_back({id,
                                      merkle::truncated(with.state.index(id)->root(), message.salt),
                                      salted_context(with, id, message.salt)});
            if (message.fields.size() < fit) continue;
            with.peers.send(to, message);
            message.fields.clear();
        }
        if (!message.fields.empty()) with.peers.send(to, message);
    }
    static std::uint64_t salted_context(turn with, std::uint32_t field, std::uint64_t salt) {
        return merkle::truncated(with.state.context_digest(field), salt);
    }
    // Under different secrets, the two sides have other ids for the same entries.
    static bool names_alike(turn with, const member& other) {
        return index_key::is_shared(other.schema, with.peers.members.self.schema);
    }
    // A survey repairs nothing, so it must not displace a session. Only sessions offer sketches.
    static bool is_survey(const question_message& message) {
        static_assert(merkle::keyed_index::width != 0);
        wire::reader frame(message.frame);
        frame.u8(); // its kind
        merkle::detail::question_header header;
        header.read(frame);
        return (header.flags & merkle::detail::width_mask) == 0;
    }
    static bool is_compared(turn with, const member& other) {
        return with.peers.schedule.is_questioned_by(with.peers.record_of(other).history,
                                                    with.peers.now());
    }
    void begin(turn with, member& other, std::uint32_t field, bool rest) {
        const session_key key{other.number, field};
        if (sessions_.contains(key) || sessions_.size() >= max_sessions) return;
        if (!demand_index(with)) {
            if (postponed_.size() < max_sessions) postponed_[key] = rest;
            return;
        }
        merkle::options limits = allowed(with);
        // They wait here until there is room to tell them. The state may grow meanwhile.
        limits.max_found = (std::max)(max_found, with.state.size());
        limits.max_steps += with.state.size(); // what it alone holds takes one pass
        session fresh{reconciler(with.peers.chance().next(), limits), {}, 0, {}};
        fresh.busy = !rest;
        fresh.asking.start(*with.state.index(field));
        ++with.peers.stats.repair_sessions;
        go_on(with, key, sessions_[key] = std::move(fresh), other);
    }
    // What was found first, then the next questions, as far as there is room.
    void go_on(turn with, const session_key& key, session& each, const member& other) {
        for (;;) {
            each.waits = !entries.has_room(with, other);
            if (each.waits) return;
            if (!each.untold.empty()) {
                entries.send_differences(with, other, key.second, each.untold, 1);
                continue;
            }
            const auto frame = each.asking.poll(*with.state.index(key.second));
            if (!frame) return;
            ++with.peers.stats.session_frames;
            with.peers.send(other, question_message{key.second, *frame}, traffic_class::bulk);
            const duration patience =
                with.dissemination.retry_deadline(with.peers, other) - with.peers.now();
            each.retry_at =
                with.peers.now() + patience * (std::int64_t{1} << (std::min)(each.vain, 3U));
        }
    }
    // If both sides have begun, one session is enough: that of the greater id.
    bool gives_way(turn with, const member& other, std::uint32_t field) {
        const auto at = sessions_.find({other.number, field});
        if (at == sessions_.end()) return true;
        if (other.known.id < with.peers.self) return false;
        ++with.peers.stats.sessions_yielded;
        sessions_.erase(at);
        return true;
    }
    typename sessions::iterator end(turn with, typename sessions::iterator at) {
        with.peers.stats.sessions_given_up += at->second.asking.status() != reconciler::state::done;
        return sessions_.erase(at);
    }

    sessions sessions_;
    containers::tree_map<session_key, bool> postponed_; ///< until the index is current; at rest?
    time_point next_step_ = (time_point::max)();        ///< while it catches up
    int keep_index_ = 0;                                ///< intervals
    std::uint64_t secret_ = 0;                          ///< of the responder
};

} // namespace joinery::gossip::detail
