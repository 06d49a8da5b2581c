// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../../../wire/reader.hpp"
#include "../../../wire/writer.hpp"
#include "../../dead_letter.hpp"
#include "../../job_rules.hpp"
#include "../../live_step.hpp"
#include "../../message.hpp"
#include "../../stable_cut.hpp"
#include "../../step.hpp"
#include "../../timestamp.hpp"
#include "../live/value_codec.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

namespace joinery::stream {

namespace detail {

inline void put_bookmarks(wire::writer& w, const std::vector<bookmark>& all) {
    w.varint(all.size());
    for (const bookmark& each : all) {
        if (each.note != bookmark{}.note) {
            w.fixed64(0); // no file has this id
            for (const std::uint64_t word : each.note) w.fixed64(word);
        }
        w.fixed64(each.file);
        w.varint(each.end);
    }
}
inline std::vector<bookmark> get_bookmarks(wire::reader& r) {
    std::vector<bookmark> all(r.count(9, sizeof(bookmark)));
    for (bookmark& each : all) {
        each.file = r.fixed64();
        if (each.file == 0) {
            for (std::uint64_t& word : each.note) word = r.fixed64();
            if (each.note == bookmark{}.note) r.fail(wire::errc::bad_value);
            each.file = r.fixed64();
        }
        each.end = r.varint();
    }
    return all;
}

/// The records of a batch from an offset on come from this log.
struct log_run {
    /// As a log: records in any order, which move no watermark.
    static constexpr std::uint64_t unordered = ~std::uint64_t{0};

    std::uint64_t first = 0;
    std::uint64_t log = 0;
};

inline void put_runs(wire::writer& w, const std::vector<log_run>& all) {
    w.varint(all.size());
    for (const auto& [first, log] : all) {
        w.varint(first);
        w.fixed64(log);
    }
}
inline std::vector<log_run> get_runs(wire::reader& r) {
    std::vector<log_run> all(r.count(9, sizeof(log_run)));
    for (log_run& each : all) each = {r.varint(), r.fixed64()};
    return all;
}

} // namespace detail

/// What the clock and the source have decided about one batch. The state of a partition is a
/// function of its input and its marks.
struct mark {
    std::uint64_t end = 0;             ///< the offset behind the batch
    std::uint64_t input = 0;           ///< a digest of its records
    timestamp clock = start_of_time;   ///< at its first record
    timestamp floor = start_of_time;   ///< the watermark is at least this afterwards
    timestamp emitted = start_of_time; ///< windows up to here are in the sink
    bool is_checkpoint = false;
    std::vector<bookmark> read;             ///< the files that the records came from, in order
    std::vector<std::uint64_t> gone;        ///< files whose bookmarks are dropped
    std::vector<detail::log_run> logs = {}; ///< stored at the end of the key, not by write()

    void write(wire::writer& w) const {
        w.varint(end);
        w.fixed64(input);
        for (const timestamp each : {clock, floor, emitted}) detail::put_time(w, each);
        w.u8(is_checkpoint ? 1 : 0);
        detail::put_bookmarks(w, read);
        w.varint(gone.size());
        for (const std::uint64_t file : gone) w.fixed64(file);
    }
    static mark read_from(wire::reader& r) {
        mark made;
        made.end = r.varint();
        made.input = r.fixed64();
        for (timestamp* each : {&made.clock, &made.floor, &made.emitted})
            *each = detail::get_time(r);
        made.is_checkpoint = detail::get_flag(r);
        made.read = detail::get_bookmarks(r);
        made.gone.resize(r.count(8, 8));
        for (std::uint64_t& file : made.gone) file = r.fixed64();
        return made;
    }
};

/// The key of a partition's step in a live job: a checkpoint, and all that a new owner needs to get
/// from there to the same state. docs/internals/stream-format.md has its bytes.
struct live_key {
    static constexpr std::uint8_t format = 2;
    static constexpr std::size_t max_marks = 256;
    static constexpr std::size_t max_files = 4096;

    /// Where the marks begin if accept_loss has passed over input behind the base.
    struct restart {
        std::uint64_t offset = 0;
        std::vector<bookmark> files;
    };

    stream::line line;
    std::uint64_t number = 0; ///< of the last mark; numbers continue from line to line
    position at;
    timestamp watermark = start_of_time;
    wire::digest root;           ///< of all marks of the line and what they have made
    std::uint64_t windows = 0;   ///< a digest of their size, slide and shards
    std::vector<bookmark> files; ///< up to max_files of them, for accept_loss
    std::array<std::uint64_t, dead_reasons> dead_letters{};
    stream::line base_line;
    stable_cut base; ///< in a live line its offset is the number of a mark; 0: the empty state
    std::optional<restart> after_loss;
    std::vector<mark> marks; ///< since the base
    job_rules rules = job_rules::v0_3;
    std::uint64_t counted = 0; ///< records that are no dead letters; not stored under v0_3

    sink_key bytes() const {
        wire::writer w;
        w.u8(format);
        w.varint(line.number);
        w.varint(number);
        at.write(w);
        detail::put_time(w, watermark);
        root.write(w);
        w.fixed64(windows);
        detail::put_bookmarks(w, files);
        for (const std::uint64_t each : dead_letters) w.varint(each);
        base_line.write(w);
        base.write(w);
        w.u8(after_loss ? 1 : 0);
        if (after_loss) {
            w.varint(after_loss->offset);
            detail::put_bookmarks(w, after_loss->files);
        }
        w.varint(marks.size());
        for (const mark& each : marks) each.write(w);
        if (rules != job_rules::v0_3) { // the stored keys of those jobs end here
            w.u8(static_cast<std::uint8_t>(rules));
            w.varint(counted);
            for (const mark& each : marks) detail::put_runs(w, each.logs);
        }
        return w.take();
    }

    /// Nothing if these are not the bytes of a key. No key at all, and the key of a job that is not
    /// live, read as a key without marks.
    static std::optional<live_key> read(const sink_key& bytes) {
        if (bytes.empty()) return live_key{};
        wire::reader r(bytes);
        const bool is_finite = bytes.front() != std::byte{format};
        live_key made = is_finite ? read_finite(r) : read_live(r);
        return r.ok() && r.left() == 0 ? std::optional(std::move(made)) : std::nullopt;
    }

private:
    static live_key read_finite(wire::reader& r) {
        live_key made;
        if (r.u8() != 1) r.fail(wire::errc::bad_value);
        r.fixed64(); // the partition
        made.line = made.base_line = {static_cast<std::uint32_t>(r.fixed64()), r.fixed64()};
        made.at = {r.fixed64(), r.fixed64(), r.fixed64(), r.fixed64()};
        made.base.offset = made.at.offset;
        made.base.root.read(r);
        if (is_live(made.line)) r.fail(wire::errc::bad_value);
        return made;
    }
    static live_key read_live(wire::reader& r) {
        live_key made;
        r.u8();
        made.line = live_line(detail::get_number(r));
        made.number = r.varint();
        made.at.read(r);
        made.watermark = detail::get_time(r);
        made.root.read(r);
        made.windows = r.fixed64();
        made.files = detail::get_bookmarks(r);
        for (std::uint64_t& each : made.dead_letters) each = r.varint();
        made.base_line.read(r);
        made.base.read(r);
        if (detail::get_flag(r)) made.after_loss = restart{r.varint(), detail::get_bookmarks(r)};
        const std::uint64_t count = r.varint();
        if (count == 0 || count > max_marks || count > made.number) r.fail(wire::errc::bad_value);
        while (r.ok() && made.marks.size() < count) made.marks.push_back(mark::read_from(r));
        if (!r.ok() || r.left() == 0) return made;
        made.rules = job_rules{r.u8()};
        if (made.rules < job_rules::v0_4 || made.rules > detail::newest_rules)
            r.fail(wire::errc::bad_value);
        made.counted = r.varint();
        for (mark& each : made.marks) each.logs = detail::get_runs(r);
        return made;
    }
};

} // namespace joinery::stream
