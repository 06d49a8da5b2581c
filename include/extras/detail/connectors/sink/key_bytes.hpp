// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/live_step.hpp"
#include "../../../../stream/step.hpp"
#include "../../../../stream/store.hpp"
#include "../../../../wire/reader.hpp"
#include "../../../../wire/writer.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace joinery::extras::detail {

/// A sink's last key as it is stored: 1 and nine numbers of 8 bytes; or 0 and nine zeros for none.
inline constexpr std::size_t key_bytes = 73;

inline void put_key(wire::writer& w, const std::optional<stream::step_key>& last) {
    const stream::step_key key = last.value_or(stream::step_key{});
    w.u8(last ? 1 : 0);
    w.fixed64(key.partition);
    w.fixed64(key.line.number);
    w.fixed64(key.line.id);
    for (const std::uint64_t each : {key.at.offset, key.at.last, key.at.digest, key.at.generation})
        w.fixed64(each);
    w.fixed64(key.root.hi);
    w.fixed64(key.root.lo);
}

/// Bytes of another kind are an error of the reader.
inline std::optional<stream::step_key> get_key(wire::reader& r) {
    const std::uint8_t kind = r.u8();
    if (kind > 1) r.fail(wire::errc::bad_value);
    stream::step_key key;
    key.partition = static_cast<std::uint32_t>(r.fixed64());
    key.line.number = static_cast<std::uint32_t>(r.fixed64());
    key.line.id = r.fixed64();
    for (std::uint64_t* each : {&key.at.offset, &key.at.last, &key.at.digest, &key.at.generation})
        *each = r.fixed64();
    key.root.hi = r.fixed64();
    key.root.lo = r.fixed64();
    if (kind != 1 || !r.ok()) return std::nullopt;
    return key;
}

/// The key of a finite job as a live one sees it.
inline stream::sink_key stored_key(const std::optional<stream::step_key>& last) {
    wire::writer bytes;
    if (last) put_key(bytes, last);
    return bytes.take();
}

/// A finite job must not take a live key for an `older_line`: it would then drop the checkpoint
/// that the live job continues from.
[[noreturn]] inline void refuse_finite(const std::string& output) {
    throw stream::store_failure("a live job has taken over " + output +
                                ": a job that is not live cannot write there any more");
}

/// Throws a store_failure unless `stored` is empty or the key of a finite job.
inline std::optional<stream::step_key> finite_key(const stream::sink_key& stored,
                                                  std::uint32_t partition) {
    if (stored.empty()) return std::nullopt;
    const std::string name = "partition " + std::to_string(partition);
    if (stored[0] == std::byte{2}) refuse_finite(name);
    wire::reader r(stored);
    const auto key = get_key(r);
    if (!key || r.left() != 0)
        throw stream::store_failure("the last key of " + name + " cannot be read");
    return key;
}

} // namespace joinery::extras::detail
