// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "events.hpp"

#include <joinery/stream/source.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

namespace nexmark {

struct source_options {
    std::uint64_t events = 0;
    std::uint64_t density = 0;    ///< events in a second of event time
    std::uint64_t partitions = 0; ///< event n is in partition n % partitions
    std::uint64_t rate = 0;       ///< events in a second of the wall clock; 0: all at once
    std::uint64_t start = 0;      ///< when event 0 arrives, in milliseconds since 1970
};

inline std::uint64_t wall_ms() {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return static_cast<std::uint64_t>(now / std::chrono::milliseconds(1));
}

/// A stream::source of the events as lines of text. Like a broker, it has an event from the time of
/// its arrival on, and hands it out again after a seek.
class event_source {
public:
    explicit event_source(const source_options& options) : options_(options) {
        if (options.density == 0) throw std::invalid_argument("--density must not be 0");
        if (options.partitions == 0 || options.partitions > 1024)
            throw std::invalid_argument("--partitions must be 1 to 1024");
        readers_.resize(partitions());
    }

    std::uint32_t partitions() const { return static_cast<std::uint32_t>(options_.partitions); }
    void seek(std::uint32_t p, std::uint64_t offset) { readers_[p].offset = offset; }
    bool ended(std::uint32_t p) const { return next(p) >= options_.events; }
    static std::uint64_t generation(std::uint32_t) { return 0; }

    std::optional<joinery::stream::record> poll(std::uint32_t p) {
        reader& r = readers_[p];
        if (next(p) >= r.arrived) r.arrived = arrived();
        if (next(p) >= r.arrived) return std::nullopt;
        format(event_at(next(p), options_.density), r.line);
        return joinery::stream::record{r.offset++, r.line};
    }

private:
    struct reader {
        std::uint64_t offset = 0;
        std::uint64_t arrived = 0; ///< at the last look at the clock
        std::string line;
    };

    std::uint64_t next(std::uint32_t p) const { return readers_[p].offset * partitions() + p; }
    std::uint64_t arrived() const {
        const auto now = wall_ms();
        if (now < options_.start) return 0;
        if (options_.rate == 0) return options_.events;
        return (std::min)(options_.events, (now - options_.start) * options_.rate / 1000 + 1);
    }

    source_options options_;
    std::vector<reader> readers_;
};

} // namespace nexmark
