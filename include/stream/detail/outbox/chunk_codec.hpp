// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../../keyed_state.hpp"
#include "../../live_step.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace joinery::stream::detail::outboxes {

/// A chunk is the kind of the row's type, and entries: 0 and a row, or 1 and a dead letter.
template <class Row>
class chunk_codec {
public:
    chunk_codec() {
        writer_.fixed32(kind);
        header_ = keyed::text_of(writer_.bytes());
    }

    std::string_view header() const { return header_; }
    /// An entry holds until the next call.
    std::string_view entry(const Row& row) { return encoded(false, row); }
    std::string_view entry(const dead_letter& it) {
        return encoded(true, it.reason, it.partition, it.offset, it.place, it.detail, it.bytes);
    }

    static void decode(const std::string& chunk, live_step<Row>& into) {
        wire::reader r(keyed::bytes_of(chunk), keyed::value_limits);
        if (r.fixed32() != kind) r.fail(wire::errc::wrong_type);
        const auto get_all = [&](auto&... parts) { (wire::get(r, parts), ...); };
        for (bool is_letter = false; r.left() != 0;) {
            get_all(is_letter);
            if (is_letter) {
                dead_letter& it = into.dead_letters.emplace_back();
                get_all(it.reason, it.partition, it.offset, it.place, it.detail, it.bytes);
                if (it.reason > dead_reason::lost) r.fail(wire::errc::bad_value);
            } else {
                get_all(into.outputs.emplace_back());
            }
        }
        if (!r.ok())
            throw keyed_state_error(
                std::string("outbox: the checkpoint has rows that this program cannot read (") +
                wire::decode_error(r.error()).what() +
                "); let the program that has emitted them run until it stops cleanly");
    }

private:
    static constexpr std::uint32_t kind = keyed::value_codec<Row>::kind;

    std::string_view encoded(const auto&... parts) {
        writer_.clear();
        (wire::put(writer_, parts), ...);
        return keyed::text_of(writer_.bytes());
    }

    wire::writer writer_;
    std::string header_;
};

} // namespace joinery::stream::detail::outboxes
