// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../../../wire/limits.hpp"
#include "../../progress.hpp"
#include "../../step.hpp"
#include "../epoch/own_limits.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// What a cut says of itself before its payload.
struct cut_head {
    stream::track track;
    position at;               ///< up to where it counts
    bool first = false;        ///< of its line: `before` belongs to another one, or is nothing
    stable_cut before;         ///< the cut that it continues
    position since;            ///< where that one is
    std::uint64_t records = 0; ///< since the cut before; fewer than usual where the input ended
    std::uint64_t skipped = 0; ///< bad records so far
    std::uint64_t whole = 0;   ///< bytes of the newest image, this one included
    std::uint64_t grown = 0;   ///< bytes of the increments since then

    void write(wire::writer& w) const {
        track.write(w);
        at.write(w);
        wire::put(w, first);
        before.write(w);
        since.write(w);
        w.varint(records);
        w.varint(skipped);
        w.varint(whole);
        w.varint(grown);
    }
    void read(wire::reader& r) {
        track.read(r);
        at.read(r);
        wire::get(r, first);
        before.read(r);
        since.read(r);
        records = r.varint();
        skipped = r.varint();
        whole = r.varint();
        grown = r.varint();
    }
};

/// The state of a partition at one place of its input: what came since the cut before and, now and
/// then, everything. Its digest covers the cut before, so one digest stands for all of the history.
///
/// Invariant  whether there is an image follows from the cuts alone: equal histories have equal
///            bytes, whoever counted them.
class cut {
public:
    using bytes = std::vector<std::byte>;

    /// The bytes of a cut: 'J' 'C', version, head, increment, image or nothing.
    static bytes encode(const cut_head& head, std::span<const std::byte> increment,
                        const std::optional<bytes>& image) {
        wire::writer w;
        // A cut stays for long, so it has no more memory than it needs.
        w.reserve(head_room + increment.size() + (image ? image->size() : 0));
        w.u8('J');
        w.u8('C');
        w.u8(version);
        head.write(w);
        w.varint(increment.size());
        w.raw(increment);
        w.u8(image ? 1 : 0);
        if (image) w.raw(*image);
        return w.take();
    }

    /// Nothing if these are not the bytes of a cut.
    static std::optional<cut> read(bytes all) {
        wire::reader r(all, limits_for(all));
        const bool magic = r.u8() == 'J' && r.u8() == 'C';
        if (!magic || r.u8() != version) return std::nullopt;
        cut made;
        made.head_.read(r);
        made.increment_ = {0, r.length()};
        made.increment_.first = r.offset();
        r.raw(made.increment_.second);
        const auto imaged = r.u8();
        made.has_image_ = imaged == 1;
        made.image_ = {r.offset(), r.left()};
        if (!r.ok() || imaged > 1 || (imaged == 0 && r.left() != 0) ||
            made.head_.at.offset <= made.head_.before.offset)
            return std::nullopt;
        made.root_ = wire::content_digest(all);
        made.all_ = std::move(all);
        return made;
    }

    const cut_head& head() const { return head_; }
    std::uint64_t offset() const { return head_.at.offset; }
    const wire::digest& root() const { return root_; }
    bool has_image() const { return has_image_; }
    std::span<const std::byte> increment() const { return part(increment_); }
    std::span<const std::byte> image() const { return part(image_); }
    const bytes& all() const { return all_; }

    step_key key() const { return {head_.track.partition, head_.track.line, head_.at, root_}; }
    step_key from() const {
        return {head_.track.partition, head_.track.line, head_.since, head_.before.root};
    }

private:
    static constexpr std::uint8_t version = 1;
    static constexpr std::size_t head_room = 1024;     ///< for all but the payload
    using place = std::pair<std::size_t, std::size_t>; ///< offset, length

    std::span<const std::byte> part(const place& where) const {
        return std::span(all_).subspan(where.first, where.second);
    }

    cut_head head_;
    wire::digest root_;
    place increment_;
    place image_;
    bool has_image_ = false;
    bytes all_;
};

/// Reads an increment or an image, which may be as large as a worker could make it.
template <class Totals>
bool read_totals(std::span<const std::byte> payload, Totals& into) {
    return wire::decode_nested(payload, into, limits_for(payload));
}

} // namespace joinery::stream::detail
