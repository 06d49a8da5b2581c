// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/keyed_state.hpp"
#include "../../../../stream/message.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>

namespace joinery::extras::detail {

/// A handler has thrown stream::bad_field after a change that only a recovery can undo.
class replay_needed : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

/// Calls the handlers of records, so that one that throws stream::bad_field leaves no changes.
///
/// An undo log is too slow for all records. So the first such record costs a recovery, and has an
/// undo log in its replay. So do all records for a while after each undo. That while is as long as
/// the last recovery took, so it grows if the checkpointer backs off.
class handler_undo {
    using clock = std::chrono::steady_clock;

public:
    /// A file and the end of the record in it, or 0 and an offset. The offsets of a source of files
    /// may differ in a replay.
    using record_id = std::pair<std::uint64_t, std::uint64_t>;
    using record_set = std::set<record_id>;

    explicit handler_undo(stream::detail::keyed::state_core& state) : state_(state) {}

    /// The records of this input that have cost a recovery.
    record_set& records_of(const std::string& input) { return records_[input]; }

    /// `known` is records_of() the record's input. Throws replay_needed, with the handler's error.
    [[gnu::always_inline]] void call(const auto& handler, const auto& record, record_set& known,
                                     clock::time_point now) {
        if (now < logs_all_until_ || (!known.empty() && known.contains(id_of(record)))) [[unlikely]]
            return call_with_log(handler, record, now);
        const std::uint64_t writes = state_.writes;
        try {
            handler(record);
        } catch (const stream::bad_field& wrong) {
            if (state_.writes == writes) throw;
            known.insert(id_of(record));
            failed_at_ = now;
            throw replay_needed(wrong.what());
        }
    }

    /// From a replay_needed until the restore.
    bool is_recovering() const { return failed_at_.has_value(); }
    /// Whether a replay has passed its record since the last call. A commit should follow at once,
    /// or the next such record may discard the epoch again.
    bool take_replay_end() { return std::exchange(has_ended_replay_, false); }
    void on_restored(clock::time_point now) {
        if (failed_at_) period_ = std::clamp(now - *failed_at_, min_period, max_period);
        failed_at_.reset();
        logs_all_until_ = clock::time_point::min();
    }

private:
    static constexpr clock::duration min_period = std::chrono::seconds(2);
    static constexpr clock::duration max_period = std::chrono::minutes(1);

    static record_id id_of(const stream::message& record) {
        const stream::bookmark& in_file = record.bookmark;
        return {in_file.file, in_file.file != 0 ? in_file.end : record.offset};
    }
    [[gnu::noinline]] void call_with_log(const auto& handler, const auto& record,
                                         clock::time_point now) {
        stream::detail::keyed::undo_log& transaction = state_.transaction;
        transaction.begin();
        try {
            handler(record);
        } catch (const stream::bad_field&) {
            has_ended_replay_ = has_ended_replay_ || now >= logs_all_until_;
            if (transaction.has_changes()) logs_all_until_ = now + period_;
            transaction.undo();
            throw;
        } catch (...) {
            transaction.abandon();
            throw;
        }
        transaction.keep();
    }

    stream::detail::keyed::state_core& state_;
    std::map<std::string, record_set> records_;
    std::optional<clock::time_point> failed_at_;
    bool has_ended_replay_ = false;
    clock::duration period_ = min_period;
    clock::time_point logs_all_until_ = clock::time_point::min();
};

} // namespace joinery::extras::detail
