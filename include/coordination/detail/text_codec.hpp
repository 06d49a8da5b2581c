// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../wire/reader.hpp"
#include "../../wire/writer.hpp"

#include <cstddef>
#include <span>
#include <string>

namespace joinery::coordination::detail {

inline void put_text(wire::writer& to, const std::string& text) {
    to.varint(text.size());
    to.raw(std::as_bytes(std::span(text)));
}
inline std::string get_text(wire::reader& from) {
    const auto bytes = from.raw(from.length());
    return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}
/// The value of a cell.
inline std::string text_of(const wire::writer& written) {
    const auto bytes = written.bytes();
    return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

} // namespace joinery::coordination::detail
