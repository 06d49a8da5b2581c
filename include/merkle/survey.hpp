// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/search_tree.hpp"
#include "detail/frame.hpp"
#include "detail/resolve.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

namespace joinery::merkle {

/// Finds out when an index has come to have what a responder's had, although both keep changing, so
/// that their roots are never equal. It names no differences; something else has to repair them.
///
/// State      the groups of positions that are not settled, at first one for all.
/// Invariant  a group is settled once both sides were equal in it; or, for an entry that changes
///            all the time, once that is the only one on both sides and has changed here since it
///            differed. Lost frames only delay that.
/// Cost       a frame a call; 64 bytes a level for each entry that differs.
template <class Index>
class survey {
public:
    /// The salt is fresh for each survey and not to be guessed.
    explicit survey(std::uint64_t salt) : salt_(salt) { open_[0] = {}; }

    bool done() const { return open_.empty(); }
    /// Whether the answer to the last question showed single entries that have to be repaired.
    bool waits() const { return waits_; }

    /// Asks about the first groups that are open. Precondition: !done(), frame_limit >= 256.
    std::vector<std::byte> question(std::size_t frame_limit) {
        waits_ = false;
        wire::writer w;
        detail::question_header{0, salt_, cookie_, ++turn_, 8 * frame_limit}.write(w);
        detail::frame_builder out(w.take(), frame_limit, frame_limit, {});
        std::size_t asked = 0;
        for (auto& [first, each] : open_) {
            const bool lists = each.next == step::list;
            const auto placed =
                out.add(lists ? detail::block::want_lists : detail::block::want_digests,
                        each.of.level, {each.of.number, 1});
            if (placed != detail::frame_builder::outcome::placed) break;
            if (lists) each.next = step::split; // unless the list says otherwise
            if (++asked == max_asked) break;
        }
        return std::move(out.finish(true).front());
    }

    /// False if the frame is no answer to this survey.
    bool receive(const Index& here, std::span<const std::byte> frame) {
        wire::reader r(frame);
        if (r.u8() != static_cast<std::uint8_t>(detail::frame_kind::answer)) return false;
        detail::answer_header header;
        header.read(r);
        const auto blocks = detail::get_blocks(r, frame);
        if (!blocks || header.tag != detail::session_tag(salt_) || header.turn > turn_)
            return false;
        cookie_ = header.cookie;
        const detail::closing_digest mark{wire::mix(salt_, header.turn), detail::low_bits(32)};
        for (const detail::block_view& block : *blocks) {
            detail::bit_reader in(block.payload);
            block.for_each([&](const detail::group& of) {
                if (block.kind == detail::block::digests) {
                    const std::uint64_t theirs = in.get(32);
                    if (part* its = in.ok() ? find(of) : nullptr) {
                        const auto own = here.records().sum(of.first(), of.last());
                        compare(*its, own.sum, own.count, mark(own.sum) == theirs);
                    }
                    return in.ok();
                }
                if (block.kind != detail::block::lists) return false;
                const auto theirs = detail::get_list(in, of);
                if (part* its = in.ok() ? find(of) : nullptr; its != nullptr && theirs.size() == 1)
                    watch(here, *its, theirs[0].place);
                return in.ok();
            });
        }
        return true;
    }

private:
    static constexpr std::size_t max_asked = 4096;
    static constexpr std::size_t max_open = std::size_t{1} << 17U; ///< beyond, only the first split

    /// What becomes of a group with one own entry, if it differs.
    enum class step : std::uint8_t { fresh, list, split, watch };
    struct part {
        detail::group of;
        step next = step::fresh;
        wire::digest watched{};
    };

    part* find(const detail::group& of) {
        const auto at = open_.find(of.first());
        return at != open_.end() && at->second.of == of ? &at->second : nullptr;
    }
    void compare(part& its, const wire::digest& own, std::size_t count, bool equal) {
        const detail::group of = its.of;
        const bool watches = count == 1 && its.next == step::watch;
        if (equal || (watches && own != its.watched)) {
            open_.erase(of.first());
            return;
        }
        waits_ = waits_ || count == 0 || (count == 1 && its.next != step::fresh);
        if (count == 0 || watches) return;
        if (of.level == 64 || (count == 1 && its.next != step::split)) {
            its.next = step::list;
        } else if (open_.size() < max_open || &its == &open_.begin()->second) {
            for (std::uint64_t i = 0; i < 16; ++i) {
                const detail::group child{of.level + 4, of.first_child(4) + i};
                open_[child.first()] = {child};
            }
        }
    }
    /// The other side has one entry in the group, at this place.
    static void watch(const Index& here, part& its, std::uint64_t place) {
        const auto own = here.records().sum(its.of.first(), its.of.last());
        if (own.count != 1 || its.next == step::watch) return;
        here.records().for_each_while(its.of.first(), its.of.last(), [&](const auto& each) {
            if (detail::list_shape(its.of.level, 1).place(its.of, each.position) == place)
                its = {its.of, step::watch, own.sum};
            return false;
        });
    }

    std::uint64_t salt_;
    std::uint64_t cookie_ = 0;
    std::uint64_t turn_ = 0;
    bool waits_ = false;
    containers::tree_map<std::uint64_t, part> open_; ///< by their first position
};

} // namespace joinery::merkle
