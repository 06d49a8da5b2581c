// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/event.hpp"
#include "../../../gossip/peer.hpp"
#include "../../../wire/hash.hpp"
#include "../../../wire/mac.hpp"
#include "../../../wire/reader.hpp"
#include "../../../wire/writer.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// Fetches bytes by their digest from whoever has them, in datagrams, and serves them to others.
/// This is the protocol of release 0.2; see legacy_exchange.
///
/// State      what is wanted, with what has come of it; the questions that are being answered.
/// Invariant  memory grows with what has come, not with what was promised; only bytes of the wanted
///            digest leave. Who sends wrong bytes, or none, only costs the others some time.
/// Cost       a round trip for each window of pieces; a window doubles until something is lost.
template <class = void> // so that only a program with a worker compiles it
class basic_blob_exchange {
public:
    using bytes = std::vector<std::byte>;
    using time_point = gossip::time_point;

    struct limits {
        std::size_t max_datagram = 1400;
        std::uint64_t max_blob = std::uint64_t{1} << 40U; ///< keeps offsets from overflowing
        std::size_t max_at_once = 8;                      ///< blobs that are fetched side by side
        std::size_t max_answers = 64; ///< addresses that are answered side by side
        std::size_t spare = 0; ///< bytes of a datagram that the pieces it asks for leave free
    };

    basic_blob_exchange(std::span<const std::byte> secret, const limits& allowed,
                        wire::code_function code = nullptr)
        : key_(key_of(secret, code)), limits_(allowed) {}
    /// What the datagrams' codes are made with.
    static wire::mac key_of(std::span<const std::byte> secret, wire::code_function code = nullptr) {
        return wire::mac::derived(secret, 0x63757473U, code); // "cuts"
    }

    /// Whether a datagram is one of these.
    static bool is_mine(std::span<const std::byte> datagram) {
        return datagram.size() > header && datagram[0] == std::byte{'J'} &&
               datagram[1] == std::byte{'B'};
    }

    /// Asks the addresses in turn until one of them has sent the whole. Said again, it changes whom
    /// to ask.
    void want(const wire::digest& root, const std::vector<std::string>& addresses) {
        if (addresses.empty()) return;
        wanted_[root].holders = addresses;
    }
    bool wants(const wire::digest& root) const { return wanted_.contains(root); }
    /// Whether all who were asked have answered that they lack it.
    bool refused(const wire::digest& root) const {
        const auto at = wanted_.find(root);
        return at != wanted_.end() && at->second.refusals >= at->second.holders.size();
    }
    std::size_t size() const { return wanted_.size(); }

    /// Gives up all that `useful(digest)` denies.
    template <class F>
    void keep(F useful) {
        std::erase_if(wanted_, [&](const auto& each) { return !useful(each.first); });
    }

    /// Bytes that have come whole, with their digest.
    std::optional<std::pair<wire::digest, bytes>> poll_arrived() {
        if (arrived_.empty()) return std::nullopt;
        auto next = std::move(arrived_.front());
        arrived_.pop_front();
        return next;
    }

    /// Takes a datagram of a member. Any bytes are safe.
    void receive(const std::string& from, std::span<const std::byte> datagram, time_point now) {
        if (!is_mine(datagram) || datagram.size() > limits_.max_datagram) return;
        wire::reader r(datagram.subspan(header));
        if (code_of(datagram) != code_for(datagram.subspan(header))) return;
        const auto what = r.u8();
        wire::digest root;
        root.read(r);
        if (what == ask) take_question(from, root, r);
        if (what == part) take_part(from, root, r, now);
        if (what == lacking && r.ok() && r.left() == 0) next_holder(from, root);
    }

    /// Asks for what is due.
    void tick(time_point now) {
        for_running(wanted_, [&](const wire::digest& root, fetch& each) {
            if (each.deadline > now) return;
            if (each.asked != 0) { // something of the last window has not come
                each.window = std::max<std::size_t>(each.window / 2, 4);
                if (++each.vain % 3 == 0) ++each.turn;
            }
            question(root, each, now);
        });
    }

    time_point next_deadline() const {
        auto next = (time_point::max)();
        for_running(wanted_, [&](const wire::digest&, const fetch& each) {
            next = (std::min)(next, each.deadline);
        });
        return next;
    }

    /// Writes the next datagram. find(digest) returns a pointer to the bytes, or null.
    template <class Find>
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer, Find find) {
        if (!questions_.empty()) {
            auto [to, body] = std::move(questions_.front());
            questions_.pop_front();
            return seal(std::move(to), body, buffer);
        }
        while (!answers_.empty()) {
            answer& next = answers_.front();
            const bytes* whole = find(next.root);
            wire::writer w;
            if (whole == nullptr) {
                w.u8(lacking);
                next.root.write(w);
                next.count = 0;
            } else {
                write_part(w, next, *whole);
            }
            std::string to = next.to;
            // Each gets a piece in turn.
            answer moved = std::move(next);
            answers_.pop_front();
            if (moved.count != 0) answers_.push_back(std::move(moved));
            if (auto sent = seal(std::move(to), w.take(), buffer)) return sent;
        }
        return std::nullopt;
    }

    std::uint64_t bytes_served() const { return served_; }
    std::uint64_t wrong_bytes() const { return wrong_; }

private:
    enum kind : std::uint8_t { ask = 1, part = 2, lacking = 3 };
    static constexpr std::size_t header = 2 + 8; // 'J', 'B', code
    static constexpr std::size_t overhead = header + 1 + 16 + 3 * 10;
    static constexpr std::size_t greatest_window = 256;
    static constexpr auto patience = std::chrono::milliseconds(60);

    struct fetch {
        std::vector<std::string> holders;
        std::string asked_of;
        bool alone = false; ///< wrong bytes have come: those of several are not put together
        std::size_t turn = 0;
        unsigned vain = 0;
        std::size_t refusals = 0; ///< since a piece has come
        std::size_t window = 16;  ///< pieces
        std::size_t asked = 0;    ///< of the current window, still to come
        time_point deadline{};
        std::uint64_t total = 0; ///< 0: not known yet
        bytes got;               ///< up to the end of the current window
        std::vector<bool> there; ///< by piece
        std::size_t first = 0;   ///< the first piece that lacks
    };
    struct answer {
        std::string to;
        wire::digest root;
        std::size_t piece = 0;
        std::uint64_t first = 0;
        std::uint64_t count = 0;
    };

    // What nobody answers does not keep the rest from being asked for.
    template <class Wanted, class F>
    void for_running(Wanted& all, F f) const {
        std::size_t running = 0;
        for (auto& [root, each] : all)
            if (each.vain >= 3 || ++running <= limits_.max_at_once) f(root, each);
    }

    std::size_t greatest_piece() const { return limits_.max_datagram - overhead; }
    std::size_t piece_size() const { return greatest_piece() - limits_.spare; }

    std::uint64_t code_for(std::span<const std::byte> body) const { return key_(body).lo; }
    static std::uint64_t code_of(std::span<const std::byte> datagram) {
        return wire::detail::load_le<std::uint64_t>(datagram.data() + 2);
    }

    std::optional<gossip::outgoing> seal(std::string to, const bytes& body,
                                         std::span<std::byte> buffer) const {
        const std::size_t size = header + body.size();
        if (size > buffer.size()) return std::nullopt;
        buffer[0] = std::byte{'J'};
        buffer[1] = std::byte{'B'};
        wire::detail::store_le(buffer.data() + 2, code_for(body));
        std::copy(body.begin(), body.end(), buffer.begin() + header);
        return gossip::outgoing{std::move(to), size, gossip::traffic_class::bulk};
    }

    void question(const wire::digest& root, fetch& each, time_point now) {
        const std::string& next = each.holders[each.turn % each.holders.size()];
        if (each.alone && next != each.asked_of) {
            each.total = each.first = 0;
            each.got.clear();
            each.there.clear();
        }
        each.asked_of = next;
        while (each.first < each.there.size() && each.there[each.first]) ++each.first;
        std::uint64_t count = each.window;
        if (each.total != 0) {
            const std::uint64_t pieces = (each.total + piece_size() - 1) / piece_size();
            count = std::min<std::uint64_t>(count, pieces - each.first);
        }
        each.there.resize(std::max<std::size_t>(each.there.size(), each.first + count));
        each.asked = 0;
        for (std::size_t i = each.first; i < each.first + count; ++i)
            each.asked += each.there[i] ? 0U : 1U;
        each.deadline = now + patience * (1U + (std::min)(each.vain, 15U));
        wire::writer w;
        w.u8(ask);
        root.write(w);
        w.varint(piece_size());
        w.varint(each.first);
        w.varint(count);
        questions_.emplace_back(each.asked_of, w.take());
    }

    void take_question(const std::string& from, const wire::digest& root, wire::reader& r) {
        answer next{from, root, 0, 0, 0};
        const std::uint64_t piece = r.varint();
        next.first = r.varint();
        next.count = std::min<std::uint64_t>(r.varint(), greatest_window);
        if (!r.ok() || r.left() != 0 || piece == 0 || piece > greatest_piece() || next.count == 0 ||
            next.first > limits_.max_blob)
            return;
        next.piece = static_cast<std::size_t>(piece);
        // Questions about several blobs are answered side by side, one about the same anew.
        const auto same = [&](const answer& a) { return a.to == from && a.root == root; };
        const auto of_sender = std::count_if(answers_.begin(), answers_.end(),
                                             [&](const answer& a) { return a.to == from; });
        if (const auto at = std::find_if(answers_.begin(), answers_.end(), same);
            at != answers_.end())
            *at = std::move(next);
        else if (answers_.size() < limits_.max_answers &&
                 static_cast<std::size_t>(of_sender) < limits_.max_at_once)
            answers_.push_back(std::move(next));
    }

    void write_part(wire::writer& w, answer& next, const bytes& whole) {
        const std::uint64_t at = next.first * next.piece;
        const std::uint64_t left = at < whole.size() ? whole.size() - at : 0;
        const auto size = static_cast<std::size_t>(std::min<std::uint64_t>(left, next.piece));
        w.u8(part);
        next.root.write(w);
        w.varint(whole.size());
        w.varint(next.first);
        if (size != 0) w.raw(std::span(whole).subspan(static_cast<std::size_t>(at), size));
        served_ += size;
        ++next.first;
        next.count = left > next.piece ? next.count - 1 : 0;
    }

    void next_holder(const std::string& from, const wire::digest& root) {
        const auto at = wanted_.find(root);
        if (at == wanted_.end()) return;
        fetch& each = at->second;
        if (each.holders[each.turn % each.holders.size()] != from) return;
        ++each.turn;
        ++each.refusals;
        // After a whole round of refusals there is no hurry.
        if (each.turn % each.holders.size() != 0) each.deadline = time_point{};
    }

    void take_part(const std::string& from, const wire::digest& root, wire::reader& r,
                   time_point now) {
        const auto at = wanted_.find(root);
        if (at == wanted_.end()) return;
        fetch& each = at->second;
        const std::uint64_t total = r.varint();
        const std::uint64_t index = r.varint();
        const auto body = r.raw(r.left());
        const std::size_t piece = piece_size();
        if (!r.ok() || total == 0 || total > limits_.max_blob) return;
        const bool asked =
            std::find(each.holders.begin(), each.holders.end(), from) != each.holders.end();
        if (each.alone ? from != each.asked_of : !asked) return;
        if (each.total == 0) each.total = total;
        if (each.total != total) return begin_anew(each);
        if (index >= each.there.size() || each.there[index]) return;
        const std::uint64_t begin = index * piece;
        if (begin >= total || body.size() != std::min<std::uint64_t>(piece, total - begin)) return;
        if (each.got.size() < begin + body.size()) each.got.resize(begin + body.size());
        std::copy(body.begin(), body.end(), each.got.begin() + static_cast<std::ptrdiff_t>(begin));
        each.there[index] = true;
        if (each.asked != 0) --each.asked;
        each.vain = 0;
        each.refusals = 0;
        each.deadline = now + patience;
        if (whole(each, piece)) return finish(at);
        if (each.asked == 0) {
            each.window = (std::min)(2 * each.window, greatest_window);
            question(root, each, now);
        }
    }

    static bool whole(const fetch& each, std::size_t piece) {
        const std::uint64_t pieces = (each.total + piece - 1) / piece;
        if (each.got.size() != each.total || each.there.size() < pieces) return false;
        return std::find(each.there.begin() + static_cast<std::ptrdiff_t>(each.first),
                         each.there.begin() + static_cast<std::ptrdiff_t>(pieces),
                         false) == each.there.begin() + static_cast<std::ptrdiff_t>(pieces);
    }

    void finish(std::map<wire::digest, fetch>::iterator at) {
        fetch& each = at->second;
        if (wire::content_digest(each.got) == at->first) {
            each.got.shrink_to_fit(); // it may stay for long
            arrived_.emplace_back(at->first, std::move(each.got));
            wanted_.erase(at);
            return;
        }
        begin_anew(each);
    }

    // With the next one, who is the only one to be believed then.
    void begin_anew(fetch& each) {
        ++wrong_;
        fetch anew;
        anew.holders = std::move(each.holders);
        anew.turn = each.turn + 1;
        anew.alone = true;
        each = std::move(anew);
    }

    wire::mac key_;
    limits limits_;
    std::map<wire::digest, fetch> wanted_;
    std::deque<std::pair<wire::digest, bytes>> arrived_;
    std::deque<std::pair<std::string, bytes>> questions_;
    std::deque<answer> answers_;
    std::uint64_t served_ = 0;
    std::uint64_t wrong_ = 0;
};
using blob_exchange = basic_blob_exchange<>;

} // namespace joinery::stream::detail
