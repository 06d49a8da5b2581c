// SPDX-License-Identifier: Apache-2.0
#pragma once

// What workers send each other. A notice or a report replaces the one before it.

#include "head.hpp"

#include <cstdint>
#include <optional>
#include <variant>

namespace joinery::stream::detail::checkpointing {

/// From the first member to each member: the last commit, and whether the next epoch has begun.
struct notice {
    std::uint64_t generation = 0, epoch = 0;
    epoch_kind kind = epoch_kind::regular;
    std::optional<std::int64_t> watermark;
    byte_string summary;
    std::optional<epoch_kind> next;

    static notice of(const head& at, std::optional<epoch_kind> begun = std::nullopt) {
        return {at.generation,       at.epoch, at.kind, at.latest().watermark,
                at.latest().summary, begun};
    }
    void write(wire::writer& w) const {
        put_all(w, generation, epoch, kind, watermark, summary, next);
    }
    void read(wire::reader& r) {
        get_all(r, generation, epoch, kind, watermark, summary, next);
        if (kind > epoch_kind::end || next > epoch_kind::end) r.fail(wire::errc::bad_value);
    }
};

/// From each member to the first.
struct report {
    std::uint64_t generation = 0;
    std::uint64_t epoch = 0; ///< of the share, which is stored; 0 before the first
    manifest share;
    std::uint64_t wanted = 0; ///< this epoch should not wait for the interval
    bool has_restored = false, has_confirmed_last = false, is_stopping = false;

    void write(wire::writer& w) const {
        put_all(w, generation, epoch, share, wanted, has_restored, has_confirmed_last, is_stopping);
    }
    void read(wire::reader& r) {
        get_all(r, generation, epoch, share, wanted, has_restored, has_confirmed_last, is_stopping);
    }
};

using letter = std::variant<notice, report>;

/// One datagram, which may be lost.
struct call {
    enum class kind : std::uint8_t { question, ready, not_ready, new_head };

    kind what = kind::question;
    std::uint64_t number = 0;     ///< of the roll call, or the head's sequence
    std::uint64_t standby_ms = 0; ///< how long the worker that is ready has stood by

    void write(wire::writer& w) const { put_all(w, what, number, standby_ms); }
    void read(wire::reader& r) { get_all(r, what, number, standby_ms); }
};

} // namespace joinery::stream::detail::checkpointing
