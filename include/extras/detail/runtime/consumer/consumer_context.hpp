// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/dead_letter.hpp"
#include "../../../../stream/keyed_state.hpp"
#include "../../../consumer_options.hpp"
#include "../../../log_record.hpp"
#include "consumer_loop.hpp"
#include "consumer_status.hpp"
#include "handler_undo.hpp"
#include "input_notes.hpp"
#include "record_list.hpp"
#include "source_port.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::extras::detail {

/// The `last` and `digest` of the position at which an input was found replaced.
using changed_at = std::pair<std::uint64_t, std::uint64_t>;

struct consumer_topic {
    std::string name;
    std::unique_ptr<source_port> source;
    std::function<void(const consumer_record&)> on_record;
    topic_options options;
    std::uint32_t partitions = 0;       ///< that the job knows
    bool has_hidden_tombstones = false; ///< a program without on_tombstone does not see them
    // By partition. These outlast a generation.
    std::map<std::uint32_t, input_counts> counts = {};
    std::map<std::uint32_t, std::optional<changed_at>> changes = {}; ///< nothing: it is over

    bool starts_at(topic_start where) const {
        const topic_start* given = std::get_if<topic_start>(&options.starts_at);
        return given != nullptr && *given == where;
    }
    std::string input_of(std::uint32_t partition) const {
        return name + '/' + std::to_string(partition);
    }
};

/// A call of a handler: for a record, or if `input` is empty for the subject or a timer.
struct handler_call {
    std::uint32_t group = 0;
    std::string input = {};
    std::uint64_t offset = 0;
    stream::timestamp time = {};
    std::string place = {}; ///< in a file
    bool is_by_clock = false;
    std::string subject = {};
    /// Whether the call will be made again, unless the group's inputs and watermark tell that.
    std::function<bool()> is_pending = {};

    std::string text() const {
        if (!input.empty())
            return "offset " + std::to_string(offset) + " of the input " + input +
                   (place.empty() ? "" : " (" + place + ")");
        return (subject.empty() ? "a timer of key group " + std::to_string(group) : subject) +
               " for " + std::to_string(time.time_since_epoch().count()) + " ms since 1970";
    }
};

/// What the parts of a consumer share.
struct consumer_context {
    using clock = std::chrono::steady_clock;
    using clock_reader = std::function<clock::time_point()>;
    using reserved = stream::detail::keyed::reserved_table;
    /// By the file's id: the end, and the note.
    using stored_files =
        std::map<std::uint64_t, std::pair<std::uint64_t, std::array<std::uint64_t, 3>>>;
    /// A period in milliseconds, and the timer's rank among those of that period.
    using period_key = std::pair<std::int64_t, std::uint32_t>;
    static constexpr std::size_t max_logged_detail = 200;

    consumer_context(stream::keyed_state& state, const consumer_options& given)
        : options(given),
          inputs(state.table<std::string, std::pair<std::int64_t, stored_files>>(reserved::inputs)),
          watermarks(state.table<std::uint8_t, std::int64_t>(reserved::watermark)),
          topics(state.table<std::string, std::uint32_t>(reserved::topics)),
          changed_inputs(state.table<std::string, changed_at>(reserved::changed_inputs)),
          notes(state.table<std::string, input_notes>(reserved::input_notes)),
          periods(state.table<period_key, std::int64_t>(reserved::periods)),
          undo(stream::detail::keyed::access::core_of(state)),
          core_(stream::detail::keyed::access::core_of(state)) {}

    /// Counts the calls that may have changed a table.
    std::uint64_t table_writes() const { return core_.writes; }

    /// Handlers of this key group are about to run.
    void expect_group(std::uint32_t group) { core_.expected_group = core_.other_group = group; }
    /// For a change of that group's tables through a reference that was kept.
    void note_write(std::uint32_t group) const {
        ++core_.writes;
        if (group != core_.expected_group) core_.other_group = group;
    }
    /// Warns once if they have used another group, which works only while one worker has both.
    void check_group() {
        if (core_.other_group == core_.expected_group || std::exchange(has_warned_of_group_, true))
            return;
        log(log_level::warning, "foreign_key_group",
            "a handler of key group " + std::to_string(core_.expected_group) +
                " has used key group " + std::to_string(core_.other_group) +
                ", which throws as soon as another worker owns that");
    }

    bool is_rejected(const std::string& input, std::uint64_t offset) const {
        const auto found = rejected_records.find(input);
        return found != rejected_records.end() && found->second.contains(offset);
    }

    /// Nothing if the source throws, as one may that cannot search for a time in the far future.
    std::optional<std::uint64_t> try_stable_end(source_port& source, std::uint32_t partition,
                                                const std::string& input) const {
        try {
            return source.stable_end(partition, wall);
        } catch (const std::exception& failed) {
            log(log_level::warning, "source_warning",
                "cannot find the end of the input " + input + ": " + failed.what());
            return std::nullopt;
        }
    }

    /// Also logs it, once a minute at most.
    void add_dead_letter(std::uint32_t group, const stream::dead_letter& letter,
                         const char* advice) {
        reject(group, letter);
        ++unlogged_letters_;
        if (now < next_letter_log_) return;
        next_letter_log_ = now + std::chrono::minutes(1);
        std::string text = "offset " + std::to_string(letter.offset) + " of " + letter.place +
                           " is a dead letter (" + std::string(name_of(letter.reason)) +
                           "): " + letter.detail.substr(0, max_logged_detail) + advice;
        if (const std::uint64_t others = std::exchange(unlogged_letters_, 0) - 1; others != 0)
            text += "; there were " + std::to_string(others) + " more since the last warning";
        log(log_level::warning, "dead_letter", std::move(text));
    }

    consumer_options options;
    stream::job_rules rules = options.rules; ///< of the job, which a new input gets
    /// For each input its latest event time, and how far its files are read.
    stream::keyed_table<std::string, std::pair<std::int64_t, stored_files>> inputs;
    stream::keyed_table<std::uint8_t, std::int64_t> watermarks; ///< one entry for each group
    /// For each topic with starts_at, its number of partitions when the group first saw it.
    stream::keyed_table<std::string, std::uint32_t> topics;
    stream::keyed_table<std::string, changed_at> changed_inputs;
    stream::keyed_table<std::string, input_notes> notes;
    /// For each periodic timer, the start of the last period in which it was called.
    stream::keyed_table<period_key, std::int64_t> periods;
    std::vector<consumer_timers> timers, clock_timers;
    record_list rejected_records;            ///< by an operator
    clock::duration timeout{0};              ///< after which a wait is a problem
    std::optional<handler_call> failed_call; ///< whose exception is under way
    /// A topic that every worker reads can confirm its end; a record waits for that confirmation.
    bool confirms_broadcasts = false, needs_confirmation = false;
    /// In the key groups below this number idle inputs follow others, and in the rest the clock.
    std::uint32_t following_groups = 0;
    bool is_driven = false;  ///< no record comes during a turn
    bool must_drain = false; ///< a client that cannot be paused has pushed too much
    handler_undo undo;

    std::function<void(std::uint32_t group, const stream::dead_letter&)> reject;
    consumer_logger log;
    clock_reader read_clock;
    std::function<bool()> is_full;
    std::function<void()> answer_queries;

    // As of the beginning of the turn.
    clock::time_point now;
    stream::timestamp wall;
    stream::timestamp present; ///< for event times: the wall clock, unless a driver has none
    stream::timestamp latest_accepted; ///< `ahead` past the present

private:
    stream::detail::keyed::state_core& core_;
    bool has_warned_of_group_ = false;
    std::uint64_t unlogged_letters_ = 0;
    clock::time_point next_letter_log_;
};

} // namespace joinery::extras::detail
