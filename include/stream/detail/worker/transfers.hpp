// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/replica_id.hpp"
#include "../../../gossip/channels.hpp"
#include "../../../gossip/peer.hpp"
#include "../../../wire/hash.hpp"
#include "../../worker_options.hpp"
#include "piece_codec.hpp"

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// What a question is about. A worker has one open question for each topic.
struct topic {
    bool is_cuts = false; ///< else a pane
    wire::digest name;

    friend auto operator<=>(const topic&, const topic&) = default;
};

/// Questions to other workers and their answers, of any size, over reliable channels.
///
/// State      the topics that are wanted, with what has come; for each peer its questions and the
///            answer that is being sent.
/// Invariant  an answer is made when the channel has room for it, and then sent to its end. Memory
///            grows with what has come, not with what was promised. A holder that answers wrongly,
///            or not at all, only costs time.
template <class Channels>
class transfers {
public:
    using bytes = std::vector<std::byte>;
    using bytes_view = std::span<const std::byte>;
    using time_point = gossip::time_point;

    transfers(std::uint64_t seed, const worker_options& options)
        : channels_(seed, {.max_message = piece_codec::max_piece + 64}),
          codec_(options.compressor),
          patience_(options.patience),
          interval_(options.interval) {}

    Channels& channels() { return channels_; }
    const Channels& channels() const { return channels_; }

    /// Asks the peers in turn, unless a question is open. To be repeated for as long as the topic
    /// is wanted. Returns false if there is no peer, or each has failed since the last answer.
    bool ask(const topic& what, std::span<const crdt::replica_id> peers, bytes_view question) {
        if (peers.empty()) return false;
        wish& its = wishes_[what];
        its.wanted = now_;
        if (its.state == stage::open && is_silent(its)) fail(its);
        const bool rests =
            its.failures != 0 && its.failures % peers.size() == 0 && now_ < its.since + interval_;
        if (its.state == stage::idle && !rests) {
            const crdt::replica_id to = peers[its.turn % peers.size()];
            wire::writer w;
            write_head(w, kind::question, what);
            w.fixed64(codec_.format());
            w.raw(question);
            if (channels_.unreachable(to) || !channels_.send(to, w.bytes())) {
                fail(its);
            } else {
                if (std::exchange(its.peer, to) != to) its.got = bytes();
                its.state = stage::open;
                its.since = now_;
            }
        }
        return its.failures < peers.size();
    }

    /// Calls use(bytes) if the answer has come. If that returns false, the next peer is asked.
    template <class Use>
    bool take(const topic& what, Use use) {
        const auto at = wishes_.find(what);
        if (at == wishes_.end() || at->second.state != stage::answered) return false;
        wish& its = at->second;
        if (its.got.empty() || !use(std::exchange(its.got, {}))) {
            fail(its);
            return false;
        }
        its.state = stage::idle;
        its.failures = 0;
        return true;
    }

    /// Takes what the channels have. Returns whether a question was answered or lost.
    bool receive(time_point now) {
        now_ = now;
        bool has_news = false;
        while (const auto next = channels_.poll()) {
            if (next->kind == gossip::channel_event_kind::message)
                has_news = read(next->peer, next->bytes) || has_news;
            if (next->kind != gossip::channel_event_kind::closed) continue;
            askers_.erase(next->peer);
            for (auto& [what, its] : wishes_) {
                if (its.state != stage::open || its.peer != next->peer) continue;
                fail(its);
                has_news = true;
            }
        }
        return has_news;
    }

    /// Fills the channels. answer(topic, question) returns bytes, none if it is not here.
    template <class Answer>
    void serve(Answer answer) {
        for (auto& [peer, its] : askers_)
            while ((its.sending || !its.questions.empty()) && channels_.waiting(peer) < backlog) {
                if (!its.sending) begin_answer(its, answer);
                send_piece(peer, its);
            }
    }
    /// Whether it has lately asked for cuts, and not in vain.
    bool is_fetching() const {
        return std::ranges::any_of(wishes_, [&](const auto& each) {
            const auto& [what, its] = each;
            return what.is_cuts && its.failures == 0 && now_ < its.wanted + patience_;
        });
    }
    /// Whether answers are on their way to a peer that acknowledges them.
    bool is_sending() const {
        return std::ranges::any_of(askers_, [&](const auto& each) {
            return channels_.waiting(each.first) != 0 && !channels_.unreachable(each.first);
        });
    }

    /// Gives up the topics that are no longer asked for.
    void forget() {
        std::erase_if(wishes_, [&](auto& each) { return now_ > each.second.wanted + patience_; });
        std::erase_if(askers_, [&](const auto& each) {
            const auto& [peer, its] = each;
            return !its.sending && its.questions.empty() && channels_.waiting(peer) == 0;
        });
    }

private:
    enum class kind : std::uint8_t { question = 1, piece = 2 };
    enum class stage : std::uint8_t { idle, open, answered };
    static constexpr std::size_t backlog = std::size_t{4} << 20U; ///< in the channel to one peer
    static constexpr std::size_t max_questions = 16384;           ///< of one peer
    static constexpr std::size_t max_question = 128;

    struct wish {
        stage state = stage::idle;
        crdt::replica_id peer; ///< that was asked last
        std::size_t turn = 0;
        std::size_t failures = 0; ///< in a row
        time_point since{};       ///< the last question, piece or failure
        time_point wanted{};
        bytes got;
    };
    struct request {
        std::uint64_t format = 0;
        bytes question;
    };
    struct reply {
        std::uint64_t format = 0;
        bytes whole;
        std::size_t sent = 0;
    };
    struct asker {
        std::map<topic, request> questions;
        topic last; ///< that of `sending`, if there is one
        topic last_cuts;
        std::optional<reply> sending;
    };

    static void write_head(wire::writer& w, kind is, const topic& what) {
        w.u8(static_cast<std::uint8_t>(is));
        w.u8(what.is_cuts ? 1 : 0);
        what.name.write(w);
    }

    // On a slow path an answer may wait for long behind others.
    bool is_silent(const wish& its) const {
        const time_point heard = channels_.last_heard(its.peer).value_or(its.since);
        return now_ >= (std::max)(its.since, heard) + patience_ ||
               now_ >= its.since + 10 * patience_;
    }
    void fail(wish& its) {
        its.state = stage::idle;
        its.since = now_;
        ++its.turn;
        ++its.failures;
    }

    bool read(crdt::replica_id from, bytes_view message) {
        wire::reader r(message);
        const auto is = static_cast<kind>(r.u8());
        const auto about = r.u8();
        topic what{about == 1, {}};
        what.name.read(r);
        if (!r.ok() || about > 1) return false;
        if (is == kind::question) read_question(askers_[from], what, r);
        return is == kind::piece && read_piece(from, what, r);
    }

    static void read_question(asker& its, const topic& what, wire::reader& r) {
        const std::uint64_t format = r.fixed64();
        if (!r.ok() || r.left() > max_question || its.questions.size() >= max_questions) return;
        if (!its.sending || its.last != what)
            its.questions[what] = {format, {r.ahead().begin(), r.ahead().end()}};
    }

    bool read_piece(crdt::replica_id from, const topic& what, wire::reader& r) {
        const auto at = wishes_.find(what);
        if (at == wishes_.end() || at->second.peer != from) return false;
        wish& its = at->second;
        const std::uint64_t offset = r.varint();
        const std::uint64_t left = r.varint();
        if (its.state == stage::answered || (offset != 0 && offset != its.got.size())) return false;
        const auto raw = codec_.read(r);
        if (offset == 0 || !raw) its.got = bytes();
        if (raw) {
            const std::size_t size = its.got.size() + raw->size();
            if (size > its.got.capacity())
                its.got.reserve(size + wire::as_size((std::min<std::uint64_t>)(left, 63 * size)));
            its.got.insert(its.got.end(), raw->begin(), raw->end());
        }
        its.since = now_;
        its.state = raw && left != 0 ? stage::open : stage::answered;
        return its.state == stage::answered;
    }

    // Panes go first, since output waits for them. Tracks take turns.
    template <class Answer>
    static void begin_answer(asker& its, Answer& answer) {
        auto next = its.questions.upper_bound(its.last_cuts);
        if (next == its.questions.end() || !its.questions.begin()->first.is_cuts)
            next = its.questions.begin();
        const auto asked = its.questions.extract(next);
        its.last = asked.key();
        if (its.last.is_cuts) its.last_cuts = its.last;
        its.sending = {asked.mapped().format, answer(its.last, asked.mapped().question), 0};
    }

    void send_piece(crdt::replica_id to, asker& its) {
        auto& [format, whole, sent] = *its.sending;
        const std::size_t size = (std::min)(whole.size() - sent, piece_codec::max_piece);
        wire::writer w;
        write_head(w, kind::piece, its.last);
        w.varint(sent);
        w.varint(whole.size() - sent - size);
        codec_.write(w, bytes_view(whole).subspan(sent, size), format);
        sent += size;
        if (!channels_.send(to, w.bytes(), gossip::lane::bulk) || sent == whole.size())
            its.sending.reset();
    }

    Channels channels_;
    piece_codec codec_;
    std::map<topic, wish> wishes_;
    std::map<crdt::replica_id, asker> askers_;
    gossip::duration patience_;
    gossip::duration interval_;
    time_point now_{};
};
using peer_transfers = transfers<gossip::channels>;

} // namespace joinery::stream::detail
