// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../../../wire/reader.hpp"
#include "../../../wire/writer.hpp"
#include "../../compressor.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// Encodes one piece of a response, compressed if the receiver supports that and it saves space.
///
/// Invariant  a payload yields at most max_piece bytes and max_ratio times its size, and only the
///            bytes that were compressed.
class piece_codec {
public:
    using bytes_view = std::span<const std::byte>;

    static constexpr std::size_t max_piece = std::size_t{64} << 10U;
    static constexpr std::size_t max_ratio = 256;

    explicit piece_codec(compressor algorithm) : compressor_(std::move(algorithm)) {
        if (compressor_.compress != nullptr && compressor_.decompress != nullptr)
            format_ = wire::content_hash64(std::as_bytes(std::span(compressor_.name))) | 1U;
    }

    /// The id of the compression that this codec can decode; 0 for none.
    std::uint64_t format() const { return format_; }

    /// Precondition: at most max_piece bytes.
    void write(wire::writer& w, bytes_view raw, std::uint64_t readers_format) {
        std::size_t size = 0;
        if (format_ != 0 && format_ == readers_format && raw.size() >= min_compressed) {
            buffer_.resize(raw.size() - raw.size() / 16);
            size = compressor_.compress(raw, buffer_);
        }
        if (size == 0 || raw.size() > max_ratio * size) {
            w.varint(0);
            return w.raw(raw);
        }
        w.varint(raw.size());
        w.fixed64(wire::content_hash64(raw));
        w.raw(bytes_view(buffer_).first(size));
    }

    /// Reads to the end. The result is valid until the next call. If decompression fails, another
    /// worker has another compressor under the same name: this one asks for raw bytes from then on.
    std::optional<bytes_view> read(wire::reader& r) {
        const std::uint64_t size = r.varint();
        const std::uint64_t hash = size == 0 ? 0 : r.fixed64();
        const bytes_view rest = r.ahead();
        if (!r.ok() || rest.size() > max_piece) return std::nullopt;
        if (size == 0) return rest;
        if (format_ == 0 || size > max_piece || size > max_ratio * rest.size()) return std::nullopt;
        buffer_.resize(wire::as_size(size));
        if (compressor_.decompress(rest, buffer_) && wire::content_hash64(buffer_) == hash)
            return buffer_;
        format_ = 0;
        return std::nullopt;
    }

private:
    static constexpr std::size_t min_compressed = 256;

    compressor compressor_;
    std::uint64_t format_ = 0;
    std::vector<std::byte> buffer_;
};

} // namespace joinery::stream::detail
