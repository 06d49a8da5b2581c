// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../containers/linkage.hpp"
#include "../../../../stream/checkpointer_options.hpp"
#include "../../../../stream/keyed_state.hpp"
#include "../../../consumer_options.hpp"
#include "../../../log_record.hpp"
#include "aggregates_port.hpp"
#include "consumer_ports.hpp"
#include "consumer_status.hpp"
#include "record_list.hpp"
#include "source_port.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

namespace joinery::extras::detail {

using consumer_logger = std::function<void(log_level, const char* event, std::string)>;

/// A table of timers or deadlines, with the handler for them.
struct consumer_timers {
    std::function<std::optional<stream::timestamp>(std::uint32_t group, stream::timestamp now)>
        next_due;
    std::function<void(std::uint32_t group, stream::timestamp now)> fire_next;
    bool is_periodic = false; ///< there is no table
};

/// What a loop is given. All of it must outlive the loop.
struct consumer_parts {
    stream::keyed_state& state;
    outbox_port& output;
    aggregates_port* aggregates; ///< null in a job without them
    consumer_logger log;
    std::function<std::chrono::steady_clock::time_point()> read_clock;
    /// Is called between the key groups' turns, outside of any handler.
    std::function<void()> answer_queries;
};

/// Where the committed state of a partition is.
struct partition_location {
    std::optional<std::uint32_t> group = {}; ///< if this worker has it
    std::uint64_t epoch = 0;
    std::optional<stream::checkpoint_member> owner = {}; ///< if another worker has it
};

/// All of a consumer except its clocks, threads and waiting, and the types of the program.
///
///     read, add_timers   for each topic and each table of timers
///     fit                completes the options for the checkpointer
///     start              takes that checkpointer, which must not join before may_join()
///     turn               as often as possible; after an exception, call fail
class consumer_loop {
public:
    using seconds = std::chrono::duration<double>;
    /// The longest wait in which a source that wakes nobody is not polled.
    static constexpr seconds poll_period{0.002};

    /// Throws std::invalid_argument for an option out of range.
    JOINERY_DECL static std::unique_ptr<consumer_loop> make(consumer_parts parts,
                                                            const consumer_options& options);
    virtual ~consumer_loop() = default;

    virtual void read(std::string name, std::unique_ptr<source_port> source,
                      std::function<void(const consumer_record&)> on_record,
                      topic_options options) = 0;
    virtual void read_everywhere(std::string name, std::unique_ptr<source_port> source,
                                 std::function<void(const stream::message&)> on_message) = 0;
    virtual void add_timers(consumer_timers timers) = 0;
    virtual void add_clock_timers(consumer_timers timers) = 0;
    virtual void add_period(std::chrono::milliseconds period,
                            std::function<void(std::uint32_t group)> f) = 0;
    /// For a driver, where no record comes during a turn. Its clock limits event times only if the
    /// test has set it.
    virtual void set_test_clock(bool is_set) = 0;
    /// These become dead letters, and no handler gets them.
    virtual void reject_records(record_list records) = 0;
    /// Throws stream::source_failure if a topic has no partition yet.
    virtual stream::checkpointer_options fit(stream::checkpointer_options options) = 0;
    virtual void start(checkpoints_port& checkpoints) = 0;
    virtual bool has_started() const = 0;

    /// Handles events, records and timers for a few milliseconds. Returns whether there was work.
    /// Before start() it only reads the topics that every worker reads.
    virtual bool turn(stream::timestamp wall) = 0;
    /// Waits for the checkpointer's next event, and handles it.
    virtual void await_event(seconds timeout) = 0;
    /// Discards the epoch.
    virtual void fail(std::string reason) = 0;

    /// Whether the topics that every worker reads are loaded.
    virtual bool may_join() const = 0;
    virtual bool has_exited() const = 0;
    /// Whether it has failed the generation itself, to undo the changes of a bad record.
    virtual bool is_undoing() const = 0;
    /// After a turn without work: whether only events, records, answers or time can bring any.
    virtual bool is_idle() const = 0;
    /// Whether a client that cannot be paused has pushed too much.
    virtual bool is_congested() const = 0;
    virtual partition_location locate(std::uint32_t partition) const = 0;
    virtual std::vector<std::string> stopped_inputs() const = 0;
    virtual consumer_status status() const = 0;

    // For handlers.
    virtual stream::timestamp now() const = 0;
    virtual stream::timestamp watermark(std::uint32_t group) const = 0;
    /// The watermark, or for the handler of a timer that timer's time. Throws std::logic_error
    /// outside a handler, and for a group that this worker does not read.
    virtual stream::timestamp handler_watermark(std::uint32_t group) const = 0;
    virtual void reject(const consumer_record& record, std::string why) = 0;

    static void require(bool holds, const char* what) {
        if (!holds) throw std::invalid_argument(std::string("consumer: ") + what);
    }
};

} // namespace joinery::extras::detail
