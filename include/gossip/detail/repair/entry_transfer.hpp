// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/search_tree.hpp"
#include "../merger.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Repairs entries that are known to differ: asks for them and answers; and the contexts.
///
/// State      the questions of members that wait for an answer; what was asked for lately.
/// Invariant  an answer claims only dots that were asked for and the live dots that it carries; a
///            context is joined only under the live entries that it was taken under.
/// Cost       bounded per datagram received; an answer costs O(ids log n), and one walk through
///            what cannot look ids up, shared by all questions that wait.
template <class = void> // so that only a program with an engine compiles it
class entry_transfer {
public:
    using ids = std::vector<crdt::entry_id>;

    /// Tells a member of entries of a field, as they stand here, in at most so many datagrams;
    /// these are then taken from the ids.
    static void send_differences(turn with, const member& to, std::uint32_t field, ids& of,
                                 std::size_t most = ~std::size_t{0}) {
        const merkle::keyed_index& index = *with.state.index(field);
        const std::size_t fit =
            (with.peers.room() - differences_message::overhead) / entry_version::bytes;
        for (; !of.empty() && most > 0; --most) {
            differences_message message{field, with.peers.chance().next(), {}};
            for (; !of.empty() && message.entries.size() < fit; of.pop_back())
                message.entries.push_back({of.back(), salted(index, of.back(), message.salt)});
            ++with.peers.stats.differences;
            with.peers.send(to, message, traffic_class::bulk);
        }
    }
    void handle(turn with, member& from, const differences_message& message) {
        const merkle::keyed_index* index = with.state.index(message.field);
        if (index == nullptr || is_left_out(with, from, message.field)) return;
        if (with.merger.holds(with, from) || stalls(with, from)) return;
        if (leaves_to_sweep(with, from)) return;
        ids held, absent;
        for (const entry_version& each : message.entries) {
            const std::uint32_t own = salted(*index, each.id, message.salt);
            if (own == each.version) continue;
            if (own != 0)
                held.push_back(each.id);
            else if (is_news(with, from, each.id))
                absent.push_back(each.id);
        }
        // Of what is absent here there is nothing to tell.
        const auto nothing = with.state.held({});
        const std::size_t fit =
            (with.peers.room() - ask_overhead - nothing.size()) / sizeof(crdt::entry_id);
        for (std::size_t at = 0; at < absent.size(); at += fit) {
            const auto first = absent.begin() + static_cast<std::ptrdiff_t>(at);
            const std::size_t count = (std::min)(fit, absent.size() - at);
            send_ask(with, from, {first, first + static_cast<std::ptrdiff_t>(count)}, nothing);
        }
        if (!held.empty() && !ask_by_entry(with, from, held)) ask_for_held(with, from, held);
    }

    /// Cutting a fragment may walk much of the state, so what is asked for waits until it may be
    /// done again, and is then answered in one walk.
    void handle(turn with, member& from, const ask_message& message) {
        using asker = state_port::asker;
        ask made;
        made.max_blob =
            wire::as_size(std::min<std::uint64_t>(message.max_blob, with.peers.settings.max_blob));
        std::size_t bytes = message.held.size();
        if (message.held_by_entry.empty()) {
            const asker has = with.state.read_held(message.held);
            if (has == asker::malformed) return with.peers.refuse(receipt::status::malformed);
            if (has == asker::has_some) made.held.assign(message.held.begin(), message.held.end());
            made.wanted = message.ids;
        }
        for (const bytes_view dots : message.held_by_entry) {
            if (with.state.read_held(dots) == asker::malformed)
                return with.peers.refuse(receipt::status::malformed);
            made.entries.push_back({message.ids[made.entries.size()], {dots.begin(), dots.end()}});
            bytes += dots.size();
        }
        made.size =
            message.ids.size() + bytes / sizeof(crdt::entry_id) + entry_cost * made.entries.size();
        waiting& its = questions_[from.number];
        if (its.size() == max_questions || made.size > max_waiting - waiting_)
            return; // the next session finds what is left
        // Who has much of an entry may get much more of it, or a large one would never be whole.
        made.answers = dissemination::max_replies + 8 * bytes / with.peers.room();
        made.arrival = with.peers.now();
        is_blocked_ = false;
        waiting_ += its.emplace_back(std::move(made)).size;
    }
    void forget_questions(member_id asker) {
        const auto found = questions_.find(asker);
        if (found == questions_.end()) return;
        for (const ask& each : found->second) waiting_ -= each.size;
        questions_.erase(found);
    }
    bool has_questions() const { return !questions_.empty(); }
    /// When what waits is to be answered, unless it waits for room.
    time_point next_answer() const {
        return questions_.empty() || is_blocked_ ? (time_point::max)() : next_walk_;
    }
    void answer_questions(turn with) {
        if (questions_.empty() || with.peers.now() < next_walk_) return;
        containers::column<state_port::question> all;
        containers::column<std::pair<member_id, some_of>> answers;
        // A walk serves all that waits; look-ups are spread over turns, so that none is long.
        const bool at_once = walked_ || with.state.size() <= ids_a_turn;
        const std::size_t share = at_once ? max_waiting : ids_a_turn / questions_.size();
        questions_.erase_if([&](auto& each) {
            auto& [asker, its] = each;
            if (const member* to = with.peers.find(asker);
                to == nullptr || with.peers.has_room(*to))
                answers.emplace_back(asker, some_of{take(its, share, all.emplace_back()), 0, {}});
            return its.empty();
        });
        is_blocked_ = all.empty();
        if (is_blocked_) return;
        random& chance = with.peers.chance();
        const std::size_t looks = with.state.answer(
            all, with.peers.room() - part_overhead,
            [&](std::size_t at, bytes_view part, bytes_view guard) {
                answers[at].second.offer(encode_message(answer_message{part, guard}), chance);
            });
        for (const auto& [asker, made] : answers)
            if (const member* to = with.peers.find(asker)) send_answers(with.peers, *to, made);
        walked_ = 2 * looks >= with.state.size();
        const auto entries =
            static_cast<std::int64_t>(looks) + (questions_.empty() ? 0 : entries_a_ms);
        next_walk_ = with.peers.now() + std::chrono::milliseconds(entries / entries_a_ms);
    }
    /// False if its guard has not arrived; the next session asks again.
    static bool accept(turn with, const member& from, const answer_message& message) {
        peer_record& its = with.peers.record_of(from);
        its.owes = 0;
        its.answered = with.peers.now();
        return message.guard.empty() || with.state.has_seen(message.guard) != state_port::seen::no;
    }
    /// What was removed here comes without effect; the member is to ask what became of it.
    /// Returns whether it has changed an entry.
    static bool merge_answer(turn with, member& from, bytes_view part) {
        const auto made = with.merger.take(with, from, part, delta_of::answer);
        with.peers.stats.entries_repaired += made.changed;
        if (made.changed != 0) with.peers.record_of(from).useless_since = (time_point::max)();
        if (made.what != merger::outcome::joined) return made.changed != 0;
        containers::tree_map<std::uint32_t, ids> absent;
        for (const auto& [field, id] : made.absent) absent[field].push_back(id);
        for (auto& [field, of] : absent) send_differences(with, from, field, of);
        return made.changed != 0;
    }

    // Contexts
    void send_context(turn with, member& to, std::uint64_t own, std::uint64_t theirs) {
        pace& at = with.peers.record_of(to).contexts;
        if (!with.peers.settings.repair || !at.due(with.peers.now())) return;
        at.started(with.peers.now(), with.peers.settings.interval, own, theirs);
        if (at.vain > 1) with.peers.search_path(to);
        send_context_pieces(with, to, 0);
    }
    void send_context_pieces(turn with, const member& to, std::uint32_t field) {
        const wire::digest root = *root_of(with.state, field);
        some_of made{max_context_pieces, 0, {}};
        with.state.cut_context(field, with.peers.room() - part_overhead - 20,
                               [&](bytes_view part) { made.offer(part, with.peers.chance()); });
        for (const auto& piece : made.pieces) {
            ++with.peers.stats.context_pieces_sent;
            with.peers.send(to, context_message{field, root, piece}, traffic_class::bulk);
        }
    }
    void handle(turn with, member& from, const context_message& message) {
        // Under other live entries the context would claim what this state has never seen.
        if (root_of(with.state, message.field) != message.root)
            ++with.peers.stats.context_pieces_refused;
        else
            with.merger.absorb(with, from, message.part);
    }

    /// Whether a session may find more for the member: its path and its asks keep up.
    bool has_room(turn with, const member& to) const {
        const auto at = questions_.find(to.number);
        return with.peers.has_room(to) &&
               (at == questions_.end() || 4 * at->second.size() < max_questions);
    }
    /// An asker that takes no answers loses what has waited long, and what is above its share.
    void begin_interval(turn with) {
        asked_before_ = std::exchange(asked_, {});
        const time_point old = with.peers.now() - max_age * with.peers.settings.interval;
        questions_.erase_if([&](auto& each) {
            const member* to = with.peers.find(each.first);
            if (to != nullptr && with.peers.has_room(*to)) return false;
            std::size_t kept = 0;
            each.second.erase_if([&](const ask& one) {
                const bool stays = one.arrival > old && kept + one.size <= max_waiting / 16;
                if (stays)
                    kept += one.size;
                else
                    waiting_ -= one.size;
                return !stays;
            });
            return each.second.empty();
        });
    }
    /// Whether a field is not compared with this member: their programs differ, and one of them
    /// could not take all values of the field.
    static bool is_left_out(turn with, const member& other, std::uint32_t field) {
        return other.schema != with.peers.members.self.schema && with.state.is_apart(field);
    }

private:
    static constexpr std::size_t max_asked = std::size_t{1} << 16U;
    static constexpr std::size_t max_context_pieces = 256;
    static constexpr std::size_t max_answers = 4096;  ///< datagrams to one member at once
    static constexpr std::size_t max_questions = 256; ///< of one member, waiting
    static constexpr std::size_t max_waiting = std::size_t{1} << 20U; ///< ids, of all members
    static constexpr std::int64_t entries_a_ms = 2048; ///< walked through on average, at most
    static constexpr std::size_t ids_a_turn = 512;     ///< but one question of each member at least
    static constexpr std::size_t entry_cost = 7;       ///< ids that take as much as a held_entry
    static constexpr unsigned max_owed = 4;
    static constexpr int pause_intervals = 100;
    static constexpr int max_age = 25; ///< intervals
    static constexpr std::size_t ask_overhead = 1 + 3 + 3;
    static constexpr std::size_t part_overhead = 1 + 3; ///< of a message that carries one part

    /// As many pieces as may be sent: of more some by chance, so that all have come after a while.
    struct some_of {
        std::size_t most = 0;
        std::size_t offered = 0;
        std::vector<std::vector<std::byte>> pieces;

        void offer(bytes_view piece, random& chance) {
            const std::size_t at = ++offered > most ? chance.below(offered) : pieces.size();
            if (at >= most) return;
            if (at == pieces.size()) pieces.emplace_back();
            pieces[at].assign(piece.begin(), piece.end());
        }
    };
    /// What is too much for the path or the asker is dropped, and must not be the same each time.
    static void send_answers(peer_table& peers, const member& to, const some_of& made) {
        const auto blob_size = [&](bytes_view piece) -> std::size_t {
            const bool is_blob =
                piece.size() > peers.room() && peers.blobs.acceptable(piece.size());
            return is_blob ? piece.size() : 0;
        };
        const std::size_t count = made.pieces.size();
        std::size_t in_blobs = 0, served = 0;
        for (const auto& piece : made.pieces) in_blobs += blob_size(piece);
        const bool is_much =
            count > dissemination::max_replies ||
            in_blobs > (std::min)(peers.settings.max_blob, peers.blobs.serving_room());
        const std::size_t first = is_much ? peers.chance().below(count) : 0;
        for (std::size_t at = first; at < first + count; ++at) {
            const bytes_view piece = made.pieces[at % count];
            // The asker fetches the first blobs, so later ones must not evict them.
            if (served != 0 && served + blob_size(piece) > peers.blobs.serving_room()) continue;
            served += blob_size(piece);
            ++peers.stats.answers;
            peers.send_bytes(to, piece, traffic_class::bulk);
        }
    }
    /// A cancelled dot does not tell its entry, so the member needs this to answer entries whole.
    /// False if there are no dots.
    bool ask_by_entry(turn with, const member& of, const ids& wanted) {
        std::vector<std::vector<std::byte>> held;
        const auto keep = [&](bytes_view dots) { held.emplace_back(dots.begin(), dots.end()); };
        with.state.held_by_entry(wanted, keep);
        if (held.empty()) return false;
        begin_ask(with, of);
        for (std::size_t at = 0; at < held.size();) {
            ask_message message;
            message.max_blob = with.peers.settings.max_blob;
            for (std::size_t bytes = ask_overhead + wire::max_varint; at < held.size(); ++at) {
                bytes += sizeof(crdt::entry_id) + 3 + held[at].size();
                if (bytes > with.peers.room() && !message.ids.empty()) break;
                message.ids.push_back(wanted[at]);
                message.held_by_entry.push_back(held[at]);
            }
            ++with.peers.stats.asks;
            with.peers.send(of, message, traffic_class::bulk);
        }
        return true;
    }
    void ask_for_held(turn with, const member& of, const ids& wanted) {
        const auto held = with.state.held(wanted);
        const std::size_t bytes = ask_overhead + wanted.size() * sizeof(wanted[0]) + held.size();
        if (bytes <= with.peers.room() || wanted.size() == 1)
            return send_ask(with, of, wanted, held);
        const auto middle = wanted.begin() + static_cast<std::ptrdiff_t>(wanted.size() / 2);
        ask_for_held(with, of, {wanted.begin(), middle});
        ask_for_held(with, of, {middle, wanted.end()});
    }
    static void begin_ask(turn with, const member& of) {
        peer_record& its = with.peers.record_of(of);
        if (its.owes == 0) its.owes_since = with.peers.now();
        if (its.owes < max_owed) ++its.owes;
        its.useless_since = (std::min)(its.useless_since, with.peers.now());
    }
    void send_ask(turn with, const member& of, ids wanted, bytes_view held) {
        begin_ask(with, of);
        ++with.peers.stats.asks;
        std::sort(wanted.begin(), wanted.end());
        with.peers.send(of, ask_message{std::move(wanted), held}, traffic_class::bulk);
    }
    static bool leaves_to_sweep(turn with, const member& other) {
        peer_table& peers = with.peers;
        if (!peers.settings.repair) return false;
        return peers.schedule.leaves_to_sweep(other.number, with.dissemination.pulls.in_progress(),
                                              peers.now());
    }
    // Who tells of entries and gives none is not asked for a while: others have them too.
    static bool stalls(turn with, const member& from) {
        peer_record& its = with.peers.record_of(from);
        const duration silent = with.peers.now() - its.owes_since;
        const duration patience =
            2 * (with.dissemination.retry_deadline(with.peers, from) - with.peers.now());
        if (its.owes < max_owed || silent < patience) return false;
        if (silent < pause_intervals * with.peers.settings.interval) return true;
        its.owes = 0;
        return false;
    }
    // Several members may report the same entry. Only one is asked within an interval or two,
    // unless it has been asked for longer than an answer takes, and has brought nothing new.
    bool is_news(turn with, const member& from, crdt::entry_id id) {
        for (const auto* lately : {&asked_, &asked_before_}) {
            const auto at = lately->find(id);
            if (at == lately->end()) continue;
            if (at->second == from.number || !is_overdue(with, at->second)) return false;
        }
        if (asked_.size() < max_asked) asked_[id] = from.number;
        return true;
    }
    static bool is_overdue(turn with, member_id asked) {
        const member* of = with.peers.find(asked);
        if (of == nullptr) return true;
        const peer_record& its = with.peers.record_of(*of);
        const time_point now = with.peers.now();
        return its.useless_since <=
               now - (with.dissemination.retry_deadline(with.peers, *of) - now);
    }
    static std::uint32_t salted(const merkle::keyed_index& index, crdt::entry_id id,
                                std::uint64_t salt) {
        const auto own = index.find(id);
        if (!own) return 0;
        return (std::max)(static_cast<std::uint32_t>(merkle::truncated(*own, salt)), 1U);
    }
    /// The root of a field, or of all for 0; nothing if this state has no such field.
    static std::optional<wire::digest> root_of(const state_port& state, std::uint32_t field) {
        if (field == 0) return state.root();
        const merkle::keyed_index* index = state.index(field);
        return index == nullptr ? std::nullopt : std::optional(index->root());
    }

    /// One message of a member that wants entries.
    struct ask {
        ids wanted;
        std::vector<std::byte> held;
        containers::column<state_port::held_entry> entries;
        std::size_t max_blob = 0;
        std::size_t size = 0;    ///< in `waiting_`
        std::size_t answers = 0; ///< datagrams, at most
        time_point arrival;
    };
    using waiting = containers::column<ask>;

    /// Joins the oldest asks, until they have more than so many ids; the datagrams that they get.
    std::size_t take(waiting& from, std::size_t most, state_port::question& into) {
        std::size_t answers = 0;
        containers::tree_set<crdt::entry_id> named; // an entry is cut once
        ask* next = from.begin();
        for (; next != from.end() && into.ids.size() + into.entries.size() <= most; ++next) {
            into.ids.insert(into.ids.end(), next->wanted.begin(), next->wanted.end());
            if (!next->held.empty()) into.held.push_back(std::move(next->held));
            for (auto& each : next->entries)
                if (named.insert(each.id).second) into.entries.push_back(std::move(each));
            into.max_blob = (std::max)(into.max_blob, next->max_blob);
            answers += next->answers;
            waiting_ -= next->size;
        }
        from.erase(from.begin(), next);
        return (std::min)(answers, max_answers);
    }

    containers::tree_map<member_id, waiting> questions_;
    std::size_t waiting_ = 0; ///< ids, and what takes as many bytes
    bool walked_ = false;     ///< the last answers looked at much of the state
    bool is_blocked_ = false; ///< no asker had room
    time_point next_walk_ = (time_point::min)();
    containers::tree_map<crdt::entry_id, member_id> asked_, asked_before_;
};

} // namespace joinery::gossip::detail
