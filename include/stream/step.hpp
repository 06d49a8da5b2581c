// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/hash.hpp"
#include "../wire/reader.hpp"
#include "../wire/writer.hpp"

#include <compare>
#include <cstdint>
#include <optional>
#include <string_view>

namespace joinery::stream {

/// A place in a partition's input, and what is needed to see that the input is still the same.
struct position {
    static constexpr std::string_view schema_name = "position";

    std::uint64_t offset = 0;     ///< of the first record that is not counted yet
    std::uint64_t last = 0;       ///< offset of the last one that is
    std::uint64_t digest = 0;     ///< of that record's bytes
    std::uint64_t generation = 0; ///< see source

    void write(wire::writer& w) const {
        w.varint(offset);
        w.varint(last);
        w.fixed64(digest);
        w.varint(generation);
    }
    void read(wire::reader& r) {
        offset = r.varint();
        last = r.varint();
        digest = r.fixed64();
        generation = r.varint();
    }

    friend auto operator<=>(const position&, const position&) = default;
};

/// One version of a job. A new one begins with a greater number from what an older one has counted.
struct line {
    static constexpr std::string_view schema_name = "line";

    std::uint32_t number = 0;
    std::uint64_t id = 0; ///< of those that begin at the same time

    void write(wire::writer& w) const {
        w.varint(number);
        w.varint(id);
    }
    void read(wire::reader& r) {
        const std::uint64_t read_number = r.varint();
        if (read_number > 0xffffffffU) r.fail(wire::errc::bad_value);
        number = static_cast<std::uint32_t>(read_number);
        id = r.varint();
    }

    friend auto operator<=>(const line&, const line&) = default;
};

/// The line of a live job. It follows all lines of the same number that are not live.
constexpr line live_line(std::uint32_t job_version) { return {job_version, ~std::uint64_t{0}}; }
constexpr bool is_live(const line& which) { return which == live_line(which.number); }

/// The end of a step of output, and its name: a sink stores the last one of each partition in the
/// same atomic write as the output.
struct step_key {
    static constexpr std::string_view schema_name = "step_key";

    std::uint32_t partition = 0;
    stream::line line;
    position at;
    wire::digest root; ///< of everything that was counted up to here

    void write(wire::writer& w) const {
        w.varint(partition);
        line.write(w);
        at.write(w);
        root.write(w);
    }
    void read(wire::reader& r) {
        const std::uint64_t number = r.varint();
        if (number > 0xffffffffU) r.fail(wire::errc::bad_value);
        partition = static_cast<std::uint32_t>(number);
        line.read(r);
        at.read(r);
        root.read(r);
    }

    friend auto operator<=>(const step_key&, const step_key&) = default;
};

/// What a partition has counted from one cut to the next. Each step comes out once and in order;
/// after a crash some may come again under the same key.
template <class Changes>
struct step {
    step_key from;
    step_key key;
    Changes changes;
};

/// What a sink is to do with a step.
enum class step_verdict : std::uint8_t {
    take,       ///< it follows what the sink has
    had,        ///< the sink has it: nothing is to be written
    older_line, ///< a newer version of the job has written here
    gap,        ///< what lies between has not come yet
    conflict    ///< the sink holds the output of another history or input
};

/// Compares a step with the last key that the sink has of its partition.
template <class Changes>
step_verdict judge(const std::optional<step_key>& last, const step<Changes>& next) {
    const step_key& from = next.from;
    const step_key& to = next.key;
    if (!last) return from.at.offset == 0 ? step_verdict::take : step_verdict::gap;
    if (to.line < last->line) return step_verdict::older_line;
    const bool same_line = to.line == last->line;
    if (to.at.offset <= last->at.offset) {
        const bool other = to.at.generation != last->at.generation ||
                           (same_line && to.at.offset == last->at.offset && to.root != last->root);
        return other ? step_verdict::conflict : step_verdict::had;
    }
    if (from.at.offset > last->at.offset) return step_verdict::gap;
    if (from.at.offset < last->at.offset || from.at != last->at) return step_verdict::conflict;
    return same_line && from.root != last->root ? step_verdict::conflict : step_verdict::take;
}

} // namespace joinery::stream
