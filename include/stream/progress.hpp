// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/g_map.hpp"
#include "../crdt/g_set.hpp"
#include "../crdt/max_register.hpp"
#include "../crdt/min_register.hpp"
#include "../crdt/mv_register.hpp"
#include "../crdt/or_map.hpp"
#include "../crdt/replica_id.hpp"
#include "../crdt/struct.hpp"
#include "../wire/codec.hpp"
#include "../wire/hash.hpp"
#include "dead_letter.hpp"
#include "detail/live/value_codec.hpp"
#include "partition_failure.hpp"
#include "stable_cut.hpp"
#include "step.hpp"
#include "timestamp.hpp"
#include "track.hpp"

#include <algorithm>
#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::stream {

/// What a run says that its disk has of a track: every cut from one offset to another, and what is
/// needed to restore the first of them.
struct claim {
    static constexpr std::string_view schema_name = "claim";

    std::uint64_t from = 0;
    stable_cut top;
    stable_cut offered; ///< a newer one that the disk does not take: others may have it
    std::vector<std::uint64_t> names; ///< of bases that it keeps whatever becomes stable

    void write(wire::writer& w) const {
        w.varint(from);
        top.write(w);
        offered.write(w);
        wire::put(w, names);
    }
    void read(wire::reader& r) {
        from = r.varint();
        top.read(r);
        offered.read(r);
        wire::get(r, names);
    }

    /// The newest cut that the run can give.
    const stable_cut& newest() const { return (std::max)(top, offered); }

    friend std::strong_ordering operator<=>(const claim&, const claim&) = default;
};

/// What a run says of itself.
struct worker_word {
    static constexpr std::string_view schema_name = "worker_word";

    std::uint64_t disk = 0; ///< random bits that were drawn with its folder
    stream::line line;
    std::string version; ///< of its job
    bool done = false;   ///< it knows that all inputs are counted to their ends and put out
    std::vector<std::uint64_t> bases; ///< ids of the lines that can begin, as the disk knows them
    bool idle = false;                ///< it has another input than the others, and counts nothing

    void write(wire::writer& w) const {
        w.fixed64(disk);
        line.write(w);
        wire::put(w, version);
        wire::put(w, done);
        wire::put(w, bases);
        wire::put(w, idle);
    }
    void read(wire::reader& r) {
        disk = r.fixed64();
        line.read(r);
        wire::get(r, version);
        wire::get(r, done);
        wire::get(r, bases);
        wire::get(r, idle);
    }

    friend std::strong_ordering operator<=>(const worker_word&, const worker_word&) = default;
};

/// Who says it, and of what.
struct claim_key {
    static constexpr std::string_view schema_name = "claim_key";

    crdt::replica_id run;
    stream::track track;

    void write(wire::writer& w) const {
        run.write(w);
        track.write(w);
    }
    void read(wire::reader& r) {
        run.read(r);
        track.read(r);
    }

    friend auto operator<=>(const claim_key&, const claim_key&) = default;
};

/// A partition's part of a name.
struct place_key {
    static constexpr std::string_view schema_name = "place_key";

    std::uint64_t name = 0; ///< its content_hash64
    std::uint32_t partition = 0;

    static std::uint64_t hash_of(const std::string& name) {
        return wire::content_hash64(std::as_bytes(std::span(name)));
    }

    void write(wire::writer& w) const {
        w.fixed64(name);
        w.varint(partition);
    }
    void read(wire::reader& r) {
        name = r.fixed64();
        const std::uint64_t number = r.varint();
        if (number > 0xffffffffU) r.fail(wire::errc::bad_value);
        partition = static_cast<std::uint32_t>(number);
    }

    friend auto operator<=>(const place_key&, const place_key&) = default;
};

/// Where a new version of the job could begin in a partition, as who counts it proposes.
struct place {
    static constexpr std::string_view schema_name = "place";

    step_key at;
    stream::line line; ///< that was counted then; it may have no cut of its own yet

    void write(wire::writer& w) const {
        at.write(w);
        line.write(w);
    }
    void read(wire::reader& r) {
        at.read(r);
        line.read(r);
    }

    friend std::strong_ordering operator<=>(const place&, const place&) = default;
};

/// Where a new version of the job begins. Only the run that was asked for the name chooses, and
/// once: groups that do not hear each other would begin from different states.
struct named_base {
    static constexpr std::string_view schema_name = "named_base";

    stream::line next; ///< that begins there; its id stands for all of this
    std::vector<step_key> begins;

    void write(wire::writer& w) const {
        next.write(w);
        wire::put(w, begins);
    }
    void read(wire::reader& r) {
        next.read(r);
        wire::get(r, begins);
    }

    friend std::strong_ordering operator<=>(const named_base&, const named_base&) = default;
};

/// What the sink has confirmed of a partition of a live job.
struct partition_report {
    static constexpr std::string_view schema_name = "partition_report";

    std::uint64_t number = 0; ///< of the mark
    std::uint64_t offset = 0;
    std::uint64_t base_offset = 0; ///< where the input continues behind the base
    timestamp watermark = start_of_time;
    timestamp last_pane = start_of_time; ///< the end of the last sealed pane that has rows
    std::array<std::uint64_t, dead_reasons> dead_letters{};

    void write(wire::writer& w) const {
        for (const std::uint64_t each : {number, offset, base_offset}) w.varint(each);
        for (const timestamp each : {watermark, last_pane}) detail::put_time(w, each);
        for (const std::uint64_t each : dead_letters) w.varint(each);
    }
    void read(wire::reader& r) {
        for (std::uint64_t* each : {&number, &offset, &base_offset}) *each = r.varint();
        for (timestamp* each : {&watermark, &last_pane}) *each = detail::get_time(r);
        for (std::uint64_t& each : dead_letters) each = r.varint();
    }

    friend std::strong_ordering operator<=>(const partition_report&,
                                            const partition_report&) = default;
};

/// The key of a shard's last step in the sink.
struct shard_key {
    static constexpr std::string_view schema_name = "shard_key";

    timestamp emitted = start_of_time; ///< the end of its last window
    std::uint32_t partitions = 0;      ///< that later windows are joined over
    std::uint32_t job_version = 0;
    std::uint64_t windows = 0; ///< a digest of their size, slide and shards

    void write(wire::writer& w) const {
        detail::put_time(w, emitted);
        w.varint(partitions);
        w.varint(job_version);
        w.fixed64(windows);
    }
    void read(wire::reader& r) {
        emitted = detail::get_time(r);
        partitions = detail::get_number(r);
        job_version = detail::get_number(r);
        windows = r.fixed64();
    }

    friend std::strong_ordering operator<=>(const shard_key&, const shard_key&) = default;
};

/// What a run of a live job says beside its word. A stop goes with the run: nothing wrong was
/// stored, so the next owner tries again.
struct run_report {
    static constexpr std::string_view schema_name = "run_report";

    timestamp clock = start_of_time;
    std::map<std::uint32_t, partition_failure> stopped; ///< by partition

    void write(wire::writer& w) const {
        detail::put_time(w, clock);
        wire::put(w, stopped);
    }
    void read(wire::reader& r) {
        clock = detail::get_time(r);
        wire::get(r, stopped);
    }

    friend std::strong_ordering operator<=>(const run_report&, const run_report&) = default;
};

/// How far a job is, as all its workers know it.
///
/// State      which disk has which cuts, by the word of the runs that use them; the certificate:
///            the newest stable cut of each track; what is put out; where inputs end; names that
///            were asked for, the places proposed and those chosen; why partitions stopped; the
///            generation of each input; how many records a cut has; the offset at which
///            each input began when the job first read it. Of a live job also what the sink has
///            confirmed, which no disk keeps.
/// Join       that of its parts. A claim goes with its run, the certificate never falls.
/// Source     sans-IO; model-checked as a lattice of cuts without epochs or votes.
struct progress {
    static constexpr std::string_view schema_name = "progress";

    using run_words = crdt::or_map<crdt::replica_id, crdt::mv_register<worker_word>>;
    using run_claims = crdt::or_map<claim_key, crdt::mv_register<claim>>;
    using offsets = crdt::g_map<track, crdt::max_register<std::uint64_t>>;
    using least_offsets = crdt::g_map<track, crdt::min_register<std::uint64_t>>;
    using input_generations = crdt::g_map<track, crdt::g_set<std::uint64_t>>;
    using numbers_by_line = crdt::g_map<stream::line, crdt::min_register<std::uint64_t>>;
    using partition_reports = crdt::g_map<std::uint32_t, crdt::max_register<partition_report>>;
    using shard_keys = crdt::g_map<std::uint32_t, crdt::max_register<shard_key>>;
    using run_reports = crdt::or_map<crdt::replica_id, crdt::mv_register<run_report>>;

    BOOST_HANA_DEFINE_STRUCT(progress, (run_words, runs), (run_claims, claims),
                             (crdt::g_map<track, crdt::max_register<stable_cut>>, certificate),
                             (offsets, put_out), (offsets, ends), (crdt::g_set<std::string>, names),
                             (crdt::g_map<place_key, crdt::max_register<place>>, places),
                             (crdt::g_map<std::string, crdt::max_register<named_base>>, bases),
                             (crdt::g_map<track, crdt::min_register<partition_failure>>, stopped),
                             (input_generations, inputs), (numbers_by_line, cut_every),
                             (least_offsets, origins), (partition_reports, confirmed),
                             (shard_keys, shards), (run_reports, reports));

    friend bool operator==(const progress&, const progress&) = default;

    /// The newest stable cut; one at offset 0 if there is none yet.
    stable_cut stable(const track& which) const {
        const auto* known = certificate.find(which);
        return known != nullptr && known->value() ? *known->value() : stable_cut{};
    }
    /// What was chosen for a name, if it was.
    const named_base* base(const std::string& name) const {
        const auto* known = bases.find(name);
        return known != nullptr && known->value() ? &*known->value() : nullptr;
    }
    /// Up to where the output of a track was handed to the sink.
    std::uint64_t put(const track& which) const {
        const auto* known = put_out.find(which);
        return known != nullptr && known->value() ? *known->value() : 0;
    }
};

} // namespace joinery::stream
