// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../lww_register.hpp"

#include <cstdint>
#include <optional>

namespace joinery::crdt::detail {

/// The milliseconds of the last stamp.
inline constexpr std::uint64_t last_ms = (std::uint64_t{1} << 48U) - 1;

/// A put or an erase in an expiring_map.
///
/// State      a register's write, and the milliseconds by which its value ends before it expires.
/// Join       the greater write; of two equal ones the one that ends first.
template <class V>
struct timed_write {
    using writes_short = timed_write;

    lww_register<std::optional<V>> written;
    std::uint64_t early_ms = 0;

    stamp_t max_stamp() const { return written.stamp(); }
    std::uint64_t stamp_ms() const { return written.stamp() >> 16U; }
    /// Null for an erase.
    const V* value() const {
        const auto* held = written.value();
        return held != nullptr && *held ? &**held : nullptr;
    }

    bool leq(const timed_write& other) const {
        return written.leq(other.written) &&
               (early_ms <= other.early_ms || !other.written.leq(written));
    }
    bool merge(const timed_write& other) {
        if (other.leq(*this)) return false;
        *this = timed_write(other);
        return true;
    }
    /// See crdt::changes.
    template <class F>
    void changes(const timed_write& delta, entry_id path, F& f) const {
        if (!delta.leq(*this)) f(path, whole_version(*this), whole_version(delta));
    }
    /// Whether one replica has used one stamp for both, and they differ.
    bool conflicts(const timed_write& other) const {
        return written.stamp() == other.written.stamp() &&
               written.writer() == other.written.writer() && !(*this == other);
    }
    timed_write renamed(const timed_write& before, replica_id from, replica_id to) const {
        return {written.renamed(before.written, from, to), early_ms};
    }

    void write(wire::writer& w) const {
        written.write(w);
        w.varint(early_ms);
    }
    std::size_t write_short(short_bytes& to) const {
        const std::size_t n = written.write_short(to);
        return n == 0 ? 0 : n + wire::store_varint(&to[n], early_ms);
    }
    void read(wire::reader& r) {
        written.read(r);
        early_ms = r.varint();
        if (r.ok() && early_ms != 0 && value() == nullptr) r.fail(wire::errc::non_canonical);
    }

    friend bool operator==(const timed_write&, const timed_write&) = default;
    [[gnu::always_inline]] friend void prefetch_payload(const timed_write& of) {
        prefetch_payload(of.written);
    }
};

} // namespace joinery::crdt::detail
