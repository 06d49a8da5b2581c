// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/key_value_types.hpp"
#include "../stream/compressor.hpp"
#include "../wire/reader.hpp"
#include "../wire/writer.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace joinery::extras {

namespace detail {
inline std::span<const std::byte> byte_view(std::string_view text) {
    return std::as_bytes(std::span(text));
}
inline std::string_view text_view(std::span<const std::byte> bytes) {
    return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}
} // namespace detail

/// Keys and their cipher, see sodium_keys. Safe for many threads. Calls throw store_error.
class key_ring {
public:
    virtual ~key_ring() = default;

    /// At most 48 bytes more than `text`. Empty if data is to be written unencrypted.
    virtual std::string seal(std::string_view associated, std::string_view text) = 0;
    /// An empty `sealed` stands for unencrypted data: it throws unless that is allowed.
    virtual std::string open(std::string_view associated, std::string_view sealed) = 0;
    /// Whether seal() would use the same key.
    virtual bool is_current(std::string_view sealed) = 0;
    /// Whether both have one key. It may be false for a key that seal() would not use.
    virtual bool has_same_key(std::string_view sealed, std::string_view other) {
        return is_current(sealed) && is_current(other);
    }
    /// Whether `text` is a file of keys, such as the one that this ring reads.
    virtual bool is_key_file(std::string_view /*text*/) { return false; }
};

/// Compresses and then encrypts what is stored, for encoded_store, encoded_backend and the tool.
/// Either part may be left out. Safe for many threads.
///
/// Invariant  what is encrypted opens only under the name that it was encoded with. Decoding n
///            bytes reserves at most 256 n for the result.
struct codec {
    stream::compressor compressor = {};
    std::shared_ptr<key_ring> keys = {};
    std::size_t compress_from = 64; ///< shorter values stay uncompressed

    static constexpr std::size_t overhead = 56; ///< bytes, at most

    std::string encode(std::string_view name, std::string_view value, bool has_ttl = false) const {
        const std::string packed = pack(value);
        const std::string_view body = packed.empty() ? value : packed;
        const int flags = (packed.empty() ? 0 : compressed) | (has_ttl ? expiring : 0);
        const std::string head = header(flags | encrypted);
        const std::string sealed = keys ? keys->seal(head + std::string(name), body) : "";
        if (!sealed.empty()) return head + sealed;
        return (packed.empty() && !has_header(value) ? "" : header(flags)).append(body);
    }
    /// Throws storage::store_error: `denied` without the key, else `corrupt` or `unsupported`.
    std::string decode(std::string_view name, std::string_view stored) const {
        const int flags = flags_of(stored);
        const std::string_view body = stored.substr(has_header(stored) ? header_bytes : 0);
        if (flags > (compressed | encrypted | expiring))
            fail(cause::unsupported, "it is damaged, or of a later release");
        if ((flags & encrypted) != 0 && !keys)
            fail(cause::denied, "it is encrypted, and this program has no keys");
        if ((flags & encrypted) != 0 && body.empty()) fail(cause::corrupt, "it is cut off");
        const std::string_view sealed = sealed_part(stored);
        std::string text = keys ? keys->open(header(flags).append(name), sealed) : "";
        if (sealed.empty()) text = body;
        if ((flags & compressed) != 0) return unpack(text);
        return text;
    }

    /// Whether encode() would use the key that `stored` has.
    bool is_current(std::string_view stored) const {
        return keys ? keys->is_current(sealed_part(stored)) : sealed_part(stored).empty();
    }
    /// Whether both have one key, or none.
    bool has_same_key(std::string_view stored, std::string_view other) const {
        const std::string_view left = sealed_part(stored), right = sealed_part(other);
        return keys ? keys->has_same_key(left, right) : left.empty() && right.empty();
    }
    /// False for old data, and for data that was neither compressed nor encrypted.
    static bool has_header(std::string_view stored) {
        return stored.size() >= header_bytes && stored.starts_with(marker);
    }
    static bool has_ttl(std::string_view stored) { return (flags_of(stored) & expiring) != 0; }

private:
    using cause = storage::store_error::cause;
    static constexpr std::string_view marker = "\xf7JOINV1";
    static constexpr std::size_t header_bytes = marker.size() + 1, max_ratio = 256;
    static constexpr int compressed = 1, encrypted = 2, expiring = 4;

    [[noreturn]] static void fail(cause why, const char* what) {
        throw storage::store_error(why, what);
    }
    static std::string header(int flags) { return std::string(marker) + static_cast<char>(flags); }
    static int flags_of(std::string_view stored) {
        return has_header(stored) ? static_cast<unsigned char>(stored[marker.size()]) : 0;
    }
    static std::string_view sealed_part(std::string_view stored) {
        return (flags_of(stored) & encrypted) != 0 ? stored.substr(header_bytes) : "";
    }

    /// Empty if it does not help.
    std::string pack(std::string_view value) const {
        constexpr std::size_t around = header_bytes + 20; // with the two sizes
        if (!compressor.compress || value.size() < (std::max)(compress_from, around)) return {};
        std::string packed(value.size() - around, 0);
        packed.resize(compressor.compress(detail::byte_view(value),
                                          std::as_writable_bytes(std::span(packed))));
        if (packed.empty()) return {};
        wire::writer sizes;
        sizes.varint(value.size());
        sizes.varint(packed.size());
        packed.insert(0, detail::text_view(sizes.bytes()));
        packed.resize((std::max)(packed.size(), value.size() / max_ratio + 1));
        return packed;
    }
    std::string unpack(std::string_view body) const {
        if (!compressor.decompress)
            fail(cause::unsupported, "it is compressed, and this program has no compressor");
        wire::reader sizes(detail::byte_view(body.substr(0, 20)));
        const std::uint64_t size = sizes.varint(), packed = sizes.varint();
        if (!sizes.ok() || size / max_ratio >= body.size() || packed > body.size() - sizes.offset())
            fail(cause::corrupt, "it states a size that its bytes cannot have");
        std::string value(wire::as_size(size), 0);
        if (!compressor.decompress(
                detail::byte_view(body).subspan(sizes.offset(), wire::as_size(packed)),
                std::as_writable_bytes(std::span(value))))
            fail(cause::corrupt, "it does not decompress to the size that it states");
        return value;
    }
};

} // namespace joinery::extras
