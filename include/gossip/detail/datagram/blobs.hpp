// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/function_ref.hpp"
#include "../../../containers/search_tree.hpp"
#include "../../peer.hpp"
#include "../../random.hpp"
#include "member.hpp"
#include "message.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Messages above a datagram: those that peers may fetch here, and those being fetched.
///
/// State      served: digest -> bytes, oldest first; fetched: digest -> pieces, sources, questions.
/// Invariant  served and fetched bytes have caps; memory is taken for bytes that have arrived,
///            never for an announced length; only verified bytes leave.
/// Cost       O(log blobs + log pieces) a piece.
class blobs {
public:
    blobs(std::size_t max_blob, std::size_t max_served)
        : max_blob_(max_blob),
          max_served_((std::max)(max_served, 2 * (std::min)(max_blob, large))) {}

    struct question {
        member_id to = nobody;
        containers::column<byte_range> ranges;
    };

    /// Keeps a message for fetching; its address.
    offer_message serve(std::vector<std::byte> bytes) {
        const offer_message made{wire::content_digest(bytes), bytes.size()};
        drop_served(made.digest);
        served_bytes_ += bytes.size();
        if (bytes.size() > large) ++large_served_;
        order_.try_emplace(++arrivals_, made.digest);
        served_[made.digest] = {std::move(bytes), arrivals_};
        while (served_bytes_ > serving_room() && served_.size() > 1)
            drop_served(order_.begin()->second);
        return made;
    }

    /// A high max_blob takes memory only while large blobs are served.
    std::size_t serving_room() const {
        return large_served_ == 0 ? max_served_ : (std::max)(max_served_, 2 * max_blob_);
    }

    bytes_view find(const wire::digest& digest) const {
        const auto at = served_.find(digest);
        return at == served_.end() ? bytes_view{} : bytes_view(at->second.bytes);
    }

    bool acceptable(std::uint64_t length) const { return length != 0 && length <= max_blob_; }

    /// Starts to fetch, or learns one more source. False if the cap leaves no room now.
    bool accept(const offer_message& offer, member_id source) {
        const auto at = fetched_.find(offer.digest);
        if (at == fetched_.end()) {
            const auto length = static_cast<std::size_t>(offer.length);
            if (fetching_bytes_ + cost_of(length) > max_fetching * max_blob_) return false;
            // Who offers much and gives nothing leaves room for others.
            if (promised_by(source) + cost_of(length) > max_fetching * max_blob_ / 2) return false;
            fetched_[offer.digest].length = length;
            fetching_bytes_ += cost_of(length);
        }
        auto& sources = fetched_[offer.digest].sources;
        if (std::find(sources.begin(), sources.end(), source) == sources.end() &&
            sources.size() < max_sources)
            sources.push_back(source);
        return true;
    }

    /// The next ranges to ask for, none while enough are under way.
    std::optional<question> next_question(const wire::digest& digest, std::size_t chunk,
                                          time_point deadline, random& chance) {
        const auto at = fetched_.find(digest);
        if (at == fetched_.end() || at->second.asked.size() > window - batch) return std::nullopt;
        fetch& each = at->second;
        question made;
        made.to = each.sources[chance.below(each.sources.size())];
        made.ranges = gaps(each, chunk);
        if (made.ranges.empty()) return std::nullopt;
        each.tail = each.asked.empty() ? made.ranges.back().offset + made.ranges.back().length : 0;
        for (const byte_range& range : made.ranges) each.asked.insert(range.offset);
        each.deadline = deadline;
        return made;
    }

    enum class progress : std::uint8_t { useless, more, complete, wrong };

    /// Takes a piece in; on `complete`, `whole` holds the verified bytes.
    progress take(const piece_message& piece, std::vector<std::byte>& whole, time_point deadline) {
        const auto at = fetched_.find(piece.digest);
        if (at == fetched_.end()) return progress::useless;
        fetch& each = at->second;
        each.asked.erase(piece.offset);
        if (!fits(each, piece)) return progress::useless;
        each.pieces.try_emplace(piece.offset,
                                std::vector<std::byte>(piece.bytes.begin(), piece.bytes.end()));
        each.have += piece.bytes.size();
        each.tries = each.timeouts = 0;
        each.deadline = deadline;
        if (each.have < each.length) return progress::more;
        whole.clear();
        whole.reserve(each.length);
        for (const auto& [offset, bytes] : each.pieces)
            whole.insert(whole.end(), bytes.begin(), bytes.end());
        forget(at);
        return wire::content_digest(whole) == piece.digest ? progress::complete : progress::wrong;
    }

    /// A source answers in order, so after its last piece the missing ones are overdue `soon`.
    void hurry_after(const piece_message& piece, time_point soon) {
        const auto at = fetched_.find(piece.digest);
        if (at != fetched_.end() && at->second.tail == piece.offset + piece.bytes.size())
            at->second.deadline = soon;
    }

    /// Overdue fetches: those to ask for again. Those without progress are given up, unless their
    /// first source is busy with other blobs. If they are many, their retries would fill a slow
    /// link, so most are postponed until `later`.
    containers::column<wire::digest> overdue(time_point now, std::size_t& given_up,
                                             containers::function_ref<bool(member_id)> is_busy,
                                             time_point later) {
        containers::column<wire::digest> again;
        for (auto at = fetched_.begin(); at != fetched_.end();) {
            if (at->second.deadline > now) {
                ++at;
            } else if (is_busy(at->second.sources.front()) && is_postponed(at->second)) {
                (at++)->second.deadline = later;
            } else if (!is_busy(at->second.sources.front()) && ++at->second.tries > max_tries) {
                ++given_up;
                forget(at++);
            } else {
                at->second.asked.clear();
                at->second.next = 0;
                again.push_back((at++)->first);
            }
        }
        return again;
    }

    /// Whether pieces come; offers alone promise nothing.
    bool is_receiving() const {
        return std::any_of(fetched_.begin(), fetched_.end(), [](const auto& each) {
            return each.second.have != 0 && each.second.tries == 0;
        });
    }
    time_point next_deadline() const {
        time_point next = (time_point::max)();
        for (const auto& [digest, each] : fetched_) next = (std::min)(next, each.deadline);
        return next;
    }

private:
    static constexpr std::size_t large = std::size_t{2} << 20U;
    static constexpr std::size_t window = 256,
                                 batch = 32; ///< pieces asked for: in all, and at once
    static constexpr std::size_t max_sources = 8, few_fetches = 16;
    static constexpr std::size_t max_fetching = 4;
    static constexpr unsigned max_tries = 8, max_backoff = 16;
    static constexpr std::size_t least_cost = 1024; // of a fetch, so that many small ones are few
    static constexpr std::size_t least_piece = 128; // on the average; no datagram is so small

    struct served {
        std::vector<std::byte> bytes;
        std::uint64_t order = 0;
    };
    struct fetch {
        std::size_t length = 0;
        std::size_t have = 0;
        containers::tree_map<std::uint64_t, std::vector<std::byte>> pieces;
        containers::tree_set<std::uint64_t> asked;
        std::uint64_t next = 0; ///< what lies before it is here or was asked for
        std::uint64_t tail = 0; ///< where the only open question ends; 0 if there are several
        std::vector<member_id> sources;
        time_point deadline = (time_point::min)();
        unsigned tries = 0;
        unsigned timeouts = 0; ///< since its last piece, while the source was busy
    };
    using fetches = containers::tree_map<wire::digest, fetch>;

    /// All but the first, second, fourth and so on of its timeouts, while many blobs wait.
    bool is_postponed(fetch& each) const {
        if (fetched_.size() <= few_fetches) return false;
        ++each.timeouts;
        return !std::has_single_bit(each.timeouts) && each.timeouts % max_backoff != 0;
    }
    void drop_served(const wire::digest& digest) {
        const auto at = served_.find(digest);
        if (at == served_.end()) return;
        served_bytes_ -= at->second.bytes.size();
        if (at->second.bytes.size() > large) --large_served_;
        order_.erase(at->second.order);
        served_.erase(at);
    }
    void forget(fetches::iterator at) {
        fetching_bytes_ -= cost_of(at->second.length);
        fetched_.erase(at);
    }

    /// Bytes that are to come from one source alone.
    std::size_t promised_by(member_id source) const {
        std::size_t sum = 0;
        for (const auto& [digest, each] : fetched_)
            if (each.sources.size() == 1 && each.sources.front() == source)
                sum += cost_of(each.length);
        return sum;
    }
    std::size_t cost_of(std::size_t length) const {
        return (std::max)({length, least_cost, max_blob_ / large * 2 * least_cost});
    }

    static bool fits(const fetch& each, const piece_message& piece) {
        if (piece.bytes.empty() || piece.offset >= each.length ||
            piece.bytes.size() > each.length - piece.offset ||
            each.pieces.size() > batch + each.length / least_piece)
            return false;
        const auto after = each.pieces.lower_bound(piece.offset);
        if (after != each.pieces.end() && after->first < piece.offset + piece.bytes.size())
            return false;
        if (after == each.pieces.begin()) return true;
        const auto before = std::prev(after);
        return before->first + before->second.size() <= piece.offset;
    }

    static containers::column<byte_range> gaps(fetch& each, std::size_t chunk) {
        containers::column<byte_range> all;
        while (each.next < each.length && all.size() < batch) {
            const auto after = each.pieces.upper_bound(each.next);
            if (after != each.pieces.begin()) {
                const auto& [offset, bytes] = *std::prev(after);
                each.next = (std::max)(each.next, offset + bytes.size());
            }
            const std::uint64_t end = after == each.pieces.end() ? each.length : after->first;
            if (each.next == end) continue;
            all.push_back({each.next, std::min<std::uint64_t>(chunk, end - each.next)});
            each.next += all.back().length;
        }
        return all;
    }

    std::size_t max_blob_;
    std::size_t max_served_;
    std::size_t served_bytes_ = 0;
    std::size_t large_served_ = 0;
    std::size_t fetching_bytes_ = 0;
    std::uint64_t arrivals_ = 0;
    containers::tree_map<wire::digest, served> served_;
    containers::tree_map<std::uint64_t, wire::digest> order_;
    fetches fetched_;
};

} // namespace joinery::gossip::detail
