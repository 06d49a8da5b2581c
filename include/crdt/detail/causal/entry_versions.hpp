// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "dot_set.hpp"
#include "dot_view.hpp"

#include <array>
#include <cstring>
#include <string>

namespace joinery::crdt::detail {

/// A view as the key of its entry.
template <class View>
struct entry_name {
    View view;
    bool operator<(const entry_name& other) const { return entry_before{}(view, other.view); }
};

/// Writes an entry's keys, dots and payloads; nothing if it has no dot. for_dots(f) calls
/// f(dot, view) in dot order. Precondition: the writer is empty.
template <class View, class ForDots>
void write_entry(wire::writer& w, const View& named, ForDots for_dots) {
    for_dots([&](const dot& d, const View& v) {
        if (w.size() == 0) put_keys(w, named);
        d.write(w);
        put_payload(w, v);
    });
}

/// The digest of those bytes; zero if there are none.
template <class View, class ForDots>
wire::digest entry_version(const View& named, ForDots for_dots) {
    if constexpr (std::same_as<View, keyed_view<std::string, dot_set::view>>) {
        // The usual element of a set: a writer would cost more than the digest.
        dot only;
        std::size_t count = 0;
        for_dots([&](const dot& d, const View&) { only = d, ++count; });
        if (count == 0) return {};
        if (const std::size_t n = named.key->size(); count == 1 && n < 0x80) {
            std::array<std::byte, 0x80 + 8 + wire::max_varint> bytes;
            bytes[0] = static_cast<std::byte>(n);
            std::memcpy(&bytes[1], named.key->data(), n);
            wire::detail::store_le(&bytes[1 + n], only.replica.value);
            const std::size_t size = 9 + n + wire::store_varint(&bytes[9 + n], only.counter);
            return wire::content_digest({bytes.data(), size});
        }
    }
    wire::writer w;
    write_entry(w, named, for_dots);
    return w.size() == 0 ? wire::digest{} : wire::content_digest(w.bytes());
}

} // namespace joinery::crdt::detail
