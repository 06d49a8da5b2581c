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
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// The metadata that precedes a checkpoint's payload.
struct checkpoint_header {
    stream::track track;
    position at;               ///< its input position; in a live job, its mark number
    bool first = false;        ///< of its line: `before` is of another line, or empty
    stable_cut before;         ///< its predecessor
    position since;            ///< the predecessor's position
    std::uint64_t records = 0; ///< since the predecessor; fewer at the end of the input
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

/// An encoded checkpoint of one partition: an increment over its predecessor and, periodically, a
/// full image. Its digest, the root, covers the predecessor's and so identifies the whole history.
/// The public API and the record names call it a checkpoint.
///
/// Invariant  the history alone decides which checkpoints have an image, so equal histories have
///            equal bytes on all workers.
class job_checkpoint {
public:
    using bytes = std::vector<std::byte>;

    /// The format: 'J' 'C', version, header, increment, optional image.
    static bytes encode(const checkpoint_header& head, std::span<const std::byte> increment,
                        const std::optional<bytes>& image) {
        wire::writer w;
        // Checkpoints are long-lived, so avoid spare capacity.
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

    /// Returns nullopt for malformed bytes.
    static std::optional<job_checkpoint> read(bytes all) {
        wire::reader r(all, limits_for(all));
        const bool magic = r.u8() == 'J' && r.u8() == 'C';
        if (!magic || r.u8() != version) return std::nullopt;
        job_checkpoint result;
        result.head_.read(r);
        result.increment_ = {0, r.length()};
        result.increment_.first = r.offset();
        r.raw(result.increment_.second);
        const auto image_flag = r.u8();
        result.has_image_ = image_flag == 1;
        result.image_ = {r.offset(), r.left()};
        if (!r.ok() || image_flag > 1 || (image_flag == 0 && r.left() != 0) ||
            result.head_.at.offset <= result.head_.before.offset)
            return std::nullopt;
        result.root_ = wire::content_digest(all);
        result.bytes_ = std::move(all);
        return result;
    }

    const checkpoint_header& head() const { return head_; }
    std::uint64_t offset() const { return head_.at.offset; }
    const wire::digest& root() const { return root_; }
    bool has_image() const { return has_image_; }
    std::span<const std::byte> increment() const { return part(increment_); }
    std::span<const std::byte> image() const { return part(image_); }
    const bytes& all() const { return bytes_; }

    step_key key() const { return {head_.track.partition, head_.track.line, head_.at, root_}; }
    step_key from() const {
        return {head_.track.partition, head_.track.line, head_.since, head_.before.root};
    }

private:
    static constexpr std::uint8_t version = 1;
    static constexpr std::size_t head_room = 1024;          ///< for all but the payload
    using byte_range = std::pair<std::size_t, std::size_t>; ///< offset, length

    std::span<const std::byte> part(const byte_range& where) const {
        return std::span(bytes_).subspan(where.first, where.second);
    }

    checkpoint_header head_;
    wire::digest root_;
    byte_range increment_;
    byte_range image_;
    bool has_image_ = false;
    bytes bytes_;
};

/// Decodes an increment or an image of any size.
template <class Totals>
bool read_totals(std::span<const std::byte> payload, Totals& into) {
    return wire::detail::decode_stored_nested(payload, into, limits_for(payload));
}

} // namespace joinery::stream::detail
