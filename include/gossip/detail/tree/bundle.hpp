// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../datagram/message.hpp"
#include "tree_view.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

// The bodies of the tree's messages, behind the hash of the view in which they are read.
namespace joinery::gossip::detail {

/// Numbers a bundle, and acknowledges those of the other direction.
struct bundle_header {
    static constexpr unsigned history = 32;                 ///< bits of `missing`
    static constexpr std::size_t max_bytes = 1 + 8 + 2 + 5; ///< with the kind and the view

    std::uint8_t serial = 0;
    std::uint8_t latest = 0;   ///< serial that was received
    std::uint64_t missing = 0; ///< bit n: the one n + 1 before that was not

    static void layout(auto& m, auto io) { io.fixed(m.serial, m.latest).varint(m.missing); }
};

/// A delta mostly holds its origin's id. That is left out, and its position is written instead.
class bundled_item {
public:
    static constexpr std::size_t overhead = 9 + 10 + 2 + 2;

    static void write(wire::writer& w, const tree_view& view, const item& one) {
        const id_bytes id = bytes_of_id(one.key.origin);
        const std::size_t position = as_text(one.bytes).find(as_text(id));
        view.write_origin(w, one.key.origin);
        w.varint(one.key.sequence);
        if (position == std::string_view::npos) {
            putter{w}.varint(0U).bytes(one.bytes);
            return;
        }
        putter{w}.varint(position + 1, one.bytes.size() - id.size());
        w.raw(one.bytes.first(position));
        w.raw(one.bytes.subspan(position + id.size()));
    }

    /// Reads all that is left. The items are views into `deltas`.
    static void read_all(wire::reader& r, const tree_view& view, items_message& into,
                         std::vector<std::byte>& deltas) {
        into.items.clear();
        deltas.clear();
        deltas.reserve(max_growth * r.left()); // so that the views stay valid
        while (r.ok() && r.left() != 0) {
            const item_key key{view.read_origin(r), r.varint()};
            const std::uint64_t position = r.varint();
            const bytes_view rest = r.raw(r.length());
            if (!r.ok()) return;
            if (position > rest.size() + 1 || (position == 0 && rest.empty()))
                return r.fail(wire::errc::bad_value);
            const std::size_t start = deltas.size();
            const std::size_t before = position == 0 ? 0 : wire::as_size(position - 1);
            append(deltas, rest.first(before));
            if (position != 0) append(deltas, bytes_of_id(key.origin));
            append(deltas, rest.subspan(before));
            into.items.push_back({key, bytes_view(deltas).subspan(start)});
        }
    }

private:
    using id_bytes = std::array<std::byte, 8>;
    static constexpr std::size_t max_growth = 2; ///< four bytes can stand for an id

    static id_bytes bytes_of_id(crdt::replica_id id) {
        id_bytes bytes{};
        std::byte* at = bytes.data();
        put_fixed(at, id.value);
        return bytes;
    }
    static std::string_view as_text(bytes_view bytes) {
        return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
    }
    static void append(std::vector<std::byte>& to, bytes_view bytes) {
        to.insert(to.end(), bytes.begin(), bytes.end());
    }
};

/// An advert in a summary.
struct summarized_range {
    static void write(wire::writer& w, const tree_view& view, const item_range& range) {
        view.write_origin(w, range.origin);
        putter{w}.varint(range.lo, range.hi - range.lo);
    }
    static item_range read(wire::reader& r, const tree_view& view) {
        const crdt::replica_id origin = view.read_origin(r);
        const std::uint64_t lo = r.varint();
        const std::uint64_t more = r.varint();
        if (more > ~lo) r.fail(wire::errc::bad_value);
        return {origin, lo, lo + more};
    }
};

} // namespace joinery::gossip::detail
