// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/reader.hpp"
#include "../../../wire/writer.hpp"
#include "../../timestamp.hpp"

#include <chrono>
#include <cstdint>

// The small values in keys, checkpoints and progress of live jobs. A reader fails on what is out of
// range, so that no later sum overflows.
namespace joinery::stream::detail {

inline void put_time(wire::writer& w, timestamp time) {
    w.svarint(time.time_since_epoch().count());
}
inline timestamp get_time(wire::reader& r) {
    const timestamp time{std::chrono::milliseconds(r.svarint())};
    if (start_of_time <= time && time <= end_of_time) return time;
    r.fail(wire::errc::bad_value);
    return start_of_time;
}

inline std::uint32_t get_number(wire::reader& r) {
    const std::uint64_t number = r.varint();
    if (number > 0xffffffffU) r.fail(wire::errc::bad_value);
    return static_cast<std::uint32_t>(number);
}

inline bool get_flag(wire::reader& r) {
    const std::uint8_t flag = r.u8();
    if (flag > 1) r.fail(wire::errc::bad_value);
    return flag == 1;
}

} // namespace joinery::stream::detail
