// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/ring.hpp"
#include "../dissemination/relay.hpp"
#include "../peer_table.hpp"
#include "bundle.hpp"
#include "tree_policy.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// One end of an edge of the spanning tree.
///
/// State      the items that wait for the next bundle; the bundles that are not acknowledged; which
///            of the other end's have come.
/// Invariant  all of it is bounded, and an item is sent at most max_tries times. Only an
///            acknowledgement declares a bundle late, so silence does not.
class tree_edge {
public:
    /// The bytes of a bundle beside its one item.
    static constexpr std::size_t overhead = bundle_header::max_bytes + bundled_item::overhead;

    /// What the header of a received bundle has shown.
    struct feedback {
        unsigned in_time = 0, late = 0; ///< own bundles
        bool is_urgent = false;         ///< one of either end has to be sent again
        bool may_be_narrow = false;     ///< large bundles keep getting lost
    };

    tree_edge() = default;
    explicit tree_edge(member_id other) : to(other) {}

    member_id to = nobody;
    bool owes_ack = false;

    duration least_trip(const peer_table& peers) const {
        return (std::min)(least_trip_, 4 * peers.settings.interval);
    }
    bool has_work() const { return owes_ack || !waiting_.empty(); }
    /// Whether the other end gets no bundles, or should have acknowledged one long ago.
    bool is_failing(const peer_table& peers) const {
        if (late_in_a_row_ >= max_late) return true;
        return !unacked_.empty() &&
               peers.now() > unacked_[0].sent + peers.settings.interval + patience(peers);
    }
    template <class F>
    void for_each_unacked(F visit) const {
        for (std::size_t each = 0; each < unacked_.size(); ++each)
            for (const entry& one : unacked_[each].items) visit(one.key);
    }

    /// False if too much waits already.
    bool add(const item& one) {
        if (waiting_bytes_ > 2 * tree_policy::max_bytes) return false;
        waiting_.push_back({one.key, 0});
        waiting_bytes_ += one.bytes.size() + bundled_item::overhead;
        return true;
    }

    feedback take(const peer_table& peers, const bundle_header& header) {
        feedback found;
        const auto ahead = static_cast<std::uint8_t>(header.serial - received_.latest);
        if (ahead == 0 || ahead > max_ahead) return found; // a duplicate, or overtaken
        note_received(ahead);
        found.is_urgent = ahead > 1;
        if (std::exchange(acked_, header.latest) != header.latest) acked_at_ = peers.now();
        for (; !unacked_.empty(); unacked_.pop()) {
            const sent_bundle& oldest = unacked_.front();
            // Serials wrap, so an old acknowledgement would in time seem to cover new bundles.
            if (oldest.sent <= acked_at_ && acknowledges(header, oldest.serial)) {
                ++found.in_time;
                late_in_a_row_ = 0;
                if (oldest.bytes >= lost_bytes_) lost_bytes_ = 0;
                continue;
            }
            if (peers.now() < oldest.sent + patience(peers)) break;
            ++found.late;
            ++late_in_a_row_;
            if (oldest.bytes > peers.members.self.sure_room() &&
                std::exchange(lost_bytes_, oldest.bytes) != 0)
                found.may_be_narrow = true;
            for (const entry& each : oldest.items) {
                if (each.tries == max_tries) continue;
                waiting_.push_back(each);
                found.is_urgent = true;
            }
        }
        return found;
    }

    /// Sends what waits, or a bundle without items. `scratch` lends its memory.
    void send(peer_table& peers, const relay& held, const tree_view& view,
              std::vector<std::byte>& scratch) {
        advertise_oversized(peers, held);
        std::size_t next = 0;
        for (const member* other = peers.find(to); other != nullptr;) {
            least_trip_ = (std::min)(least_trip_, other->known.round_trip);
            sent_bundle& record = unacked_.next();
            record.serial = ++serial_;
            record.sent = peers.now();
            record.items.clear();
            rewrite(scratch, [&](wire::writer& w) {
                putter{w}.fixed(kind::bundle, view.hash);
                putter{w}.part(bundle_header{serial_, received_.latest, received_.missing});
                next = fill(w, peers.room(*other), held, view, next, record);
            });
            record.bytes = scratch.size();
            peers.send_bytes(*other, scratch, traffic_class::bulk);
            peers.stats.pushes += record.items.size();
            if (!record.items.empty()) unacked_.push();
            if (unacked_.size() > max_unacked) unacked_.pop();
            if (next == waiting_.size()) break;
        }
        waiting_.clear();
        waiting_bytes_ = 0;
        owes_ack = false;
    }

private:
    static constexpr unsigned max_tries = 3, max_late = 6;
    static constexpr std::size_t max_unacked = 64;
    static constexpr unsigned max_ahead = 240; ///< of a serial; the rest of its range lies behind

    struct entry {
        item_key key;
        unsigned tries = 0;
    };
    struct sent_bundle {
        std::uint8_t serial = 0;
        time_point sent;
        std::size_t bytes = 0;
        containers::column<entry> items;
    };

    /// It follows the least round trip, so a queue on the path makes bundles late.
    duration patience(const peer_table& peers) const {
        return 2 * least_trip(peers) + peers.settings.interval / 10;
    }
    static bool acknowledges(const bundle_header& header, std::uint8_t serial) {
        const auto age = static_cast<std::int8_t>(header.latest - serial);
        if (age <= 0) return age == 0;
        const auto bit = static_cast<unsigned>(age - 1);
        return bit >= bundle_header::history || (header.missing >> bit & 1U) == 0;
    }
    void note_received(std::uint8_t ahead) {
        constexpr std::uint64_t all = (std::uint64_t{1} << bundle_header::history) - 1;
        received_.latest = static_cast<std::uint8_t>(received_.latest + ahead);
        const unsigned skipped = std::min<unsigned>(ahead - 1U, bundle_header::history);
        const std::uint64_t earlier = received_.missing << (skipped + 1);
        received_.missing = (earlier | ((std::uint64_t{1} << skipped) - 1)) & all;
    }
    /// An item that no bundle on this path has room for is pulled as a blob.
    void advertise_oversized(peer_table& peers, const relay& held) {
        const member* other = peers.find(to);
        if (other == nullptr || peers.room(*other) == peers.room()) return;
        advert_message oversized;
        waiting_.erase_if([&](const entry& each) {
            const std::vector<std::byte>* delta = held.find(each.key);
            if (delta == nullptr || delta->size() + overhead <= peers.room(*other)) return false;
            add_to(oversized.adverts, each.key);
            return true;
        });
        if (!oversized.adverts.empty()) peers.send(*other, oversized, traffic_class::bulk);
    }
    /// Writes waiting items from `next` on, and returns the first for which there is no room.
    std::size_t fill(wire::writer& w, std::size_t room, const relay& held, const tree_view& view,
                     std::size_t next, sent_bundle& record) const {
        for (; next < waiting_.size(); ++next) {
            const entry& each = waiting_[next];
            const std::vector<std::byte>* delta = held.find(each.key);
            if (delta == nullptr) continue;
            if (w.size() + bundled_item::overhead + delta->size() > room && !record.items.empty())
                break;
            bundled_item::write(w, view, {each.key, *delta});
            record.items.push_back({each.key, each.tries + 1});
        }
        return next;
    }

    containers::column<entry> waiting_;
    std::size_t waiting_bytes_ = 0;
    containers::ring<sent_bundle> unacked_;
    std::uint8_t serial_ = 0; ///< of the last own bundle
    std::uint8_t acked_ = 0;
    time_point acked_at_ = (time_point::min)();
    std::uint64_t late_in_a_row_ = 0;
    std::size_t lost_bytes_ = 0; ///< of the last large bundle that was late, until one such arrives
    bundle_header received_;
    duration least_trip_ = (duration::max)();
};

} // namespace joinery::gossip::detail
