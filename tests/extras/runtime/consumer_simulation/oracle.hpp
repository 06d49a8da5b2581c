// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "ledger.hpp"

#include <stream/live_step.hpp>

namespace consumer_simulation {

/// The sink. It compares each row with a sequential program that gets the same records, and checks
/// their order against the topics. A key group is one partition of each topic.
class oracle {
public:
    oracle(stage& on, job& its, ledger& commits) : on_(on), job_(its), commits_(commits) {}

    std::uint64_t rows = 0;
    std::uint64_t trace = 0; ///< digests each row and its time
    /// By partition, the end of "audit" when the newer program first started.
    std::map<std::uint32_t, std::uint64_t> audit_history;

    template <class Row>
    stream::sink_key perform(const stream::live_step<Row>& step) {
        const std::uint32_t id = step.slot.index();
        stream::sink_key& key = keys_[id];
        if (step.kind != stream::step_kind::commit || key != step.from) return key;
        for (const stream::dead_letter& letter : step.dead_letters) on_letter(letter);
        const std::uint64_t last_epoch = groups_[id].last_epoch;
        for (const Row& row : step.outputs) {
            if (row.result.epoch > last_epoch && !commits_.is_undone(row.result.epoch))
                on_row(id, row.result);
            else
                on_obsolete_row(id, row.result);
        }
        expect(rowless_letters_.empty(), "rejected records and dead letters differ");
        return key = step.to;
    }
    /// Forgets the rows after the ledger's savepoint.
    void roll_back() {
        for (const auto& [id, saved] : saved_) groups_[id] = saved;
        // If the savepoint is from before the start of "audit", the job finds a later start.
        std::erase_if(job_.first_audited, [&](const auto& each) {
            return std::ranges::count(commits_.rows(each.first), audit, &call::source) == 0;
        });
    }
    void unpin() { saved_.clear(); }

    /// The offset after the last record of this input that has a row.
    std::uint64_t delivered(input_id input) { return groups_[input.second].offsets[input.first]; }
    bool is_lost(input_id input, std::uint64_t offset) const {
        return lost_.contains({input, offset});
    }
    /// The group's first row that is committed and has not arrived, or null.
    const call* next_row(std::uint32_t id) {
        const std::vector<call>& committed = commits_.rows(id);
        return groups_[id].rows < committed.size() ? &committed[groups_[id].rows] : nullptr;
    }
    /// The first committed record that has neither a row nor was reported lost, or null.
    const log_entry* next_record(input_id input) {
        const partition_log& log = job_.log_of(input);
        for (std::uint64_t offset = start_of(input); offset < log.end(); ++offset) {
            const bool is_open = offset >= log.stable_end();
            if (is_open) return nullptr;
            if (log.entries[offset].is_record && !is_lost(input, offset))
                return &log.entries[offset];
        }
        return nullptr;
    }
    std::optional<std::int64_t> next_timer(std::uint32_t id) {
        const auto& timers = groups_[id].timers;
        return timers.empty() ? std::nullopt : std::optional(timers.begin()->first);
    }

private:
    struct session {
        std::uint64_t clicks = 0;
        std::int64_t deadline = 0;
    };
    struct group {
        std::size_t rows = 0;
        std::uint64_t last_epoch = 0;
        std::map<origin, std::uint64_t> offsets;
        std::map<std::string, std::string> profiles;
        std::map<std::string, session> sessions;
        std::set<std::pair<std::int64_t, std::string>> timers;
        std::int64_t last_timer = 0;
    };

    /// The partitions of "audit" that existed at first begin where the first handler was called.
    std::uint64_t start_of(input_id input) {
        if (input.first != audit || delivered(input) != 0) return delivered(input);
        const auto first = job_.first_audited.find(input.second);
        return first != job_.first_audited.end() ? first->second : job_.log_of(input).end();
    }

    /// Of two streams that grow, one may move the watermark before the job has the other.
    bool may_be_late(std::uint32_t id) const {
        return id >= job_.first_partitions && !job_.has_table;
    }

    void on_letter(const stream::dead_letter& letter) {
        const auto is_its = [&](input_id input) { return job_.name_of(input) == letter.place; };
        const std::vector<input_id> inputs = job_.inputs();
        const auto input = std::ranges::find_if(inputs, is_its);
        expect(input != inputs.end(), "a dead letter names no input");
        const partition_log& log = job_.log_of(*input);
        if (letter.reason == stream::dead_reason::bad ||
            letter.reason == stream::dead_reason::late) {
            const log_entry& record = log.entries.at(letter.offset);
            expect(letter.bytes == record.value && letter.key == record.key,
                   "a dead letter lacks a part of its record");
            if (record.value == malformed) return on_malformed(*input, letter.offset);
            expect(rowless_letters_.emplace(*input, letter.offset).second, "a dead letter repeats");
            ++on_.seen["dead letter"];
            return;
        }
        expect(letter.reason == stream::dead_reason::lost && job_.timing.accept_loss,
               "a sound record is a dead letter");
        const std::uint64_t last = std::stoull(letter.detail.substr(letter.detail.rfind(' ')));
        expect(last < log.first, "records that exist are reported lost");
        for (std::uint64_t offset = letter.offset; offset <= last; ++offset)
            lost_.emplace(*input, offset);
        ++on_.seen["accepted loss"];
    }
    void on_malformed(input_id input, std::uint64_t offset) {
        expect(lost_.emplace(input, offset).second || commits_.rollback_generation != 0,
               "a dead letter repeats");
        ++on_.seen["malformed click"];
    }
    /// A rollback repeats rows, and a worker may still deliver those that it has undone.
    void on_obsolete_row(std::uint32_t id, const call& row) {
        expect(commits_.is_undone(row.epoch) || commits_.may_repeat(row.epoch), "a row repeats");
        if (row.source == clicks) rowless_letters_.erase({{clicks, id}, row.offset});
        ++on_.seen["obsolete row"];
    }
    void on_row(std::uint32_t id, const call& row) {
        ++rows;
        trace = wire::mix(trace + static_cast<std::uint64_t>(on_.now().count()),
                          static_cast<std::uint64_t>(row.time) + row.count);
        group& its = groups_[id];
        if (commits_.savepoint() && row.epoch > commits_.savepoint()) saved_.try_emplace(id, its);
        const call* const committed = next_row(id);
        expect(committed != nullptr && *committed == row, "a row is not the next committed one");
        ++its.rows;
        its.last_epoch = row.epoch;
        if (row.source == timer) return on_timer(its, row);
        if (row.source > timer) return; // the ledger has checked it

        const input_id input(static_cast<origin>(row.source), id);
        const log_entry* record = next_record(input);
        expect(record != nullptr && record->time == row.time && record->key == row.key &&
                   record == &job_.log_of(input).entries.at(row.offset),
               "a record is skipped, repeated, aborted or out of order");
        expect(!row.is_late || may_be_late(id), "a record within the delay is late");
        if (input.first == audit) {
            expect(row.offset >= audit_history[id], "an added topic's history is handled");
        } else if (input.first == clicks) {
            check_merge(id, *record);
            on_click(its, *record, row);
            if (is_bad(record->time))
                expect(rowless_letters_.erase({input, row.offset}) == 1,
                       "a dead letter is missing");
        } else if (record->value.empty()) {
            its.profiles.erase(record->key);
            ++on_.seen["tombstone"];
        } else {
            its.profiles[record->key] = record->value;
        }
        its.offsets[input.first] = row.offset + 1;
    }
    /// An earlier profile comes first if the worker could know of it, even in an open transaction.
    void check_merge(std::uint32_t id, const log_entry& click) {
        if (id >= job_.first_partitions) return; // the job may have got the clicks first
        if (click.time == job_.outlier_time) return;
        const log_entry* profile = next_record({profiles, id});
        expect(profile == nullptr || profile->time > click.time || profile->written > click.written,
               "a click misses an earlier profile");
    }
    void on_click(group& its, const log_entry& click, const call& row) const {
        expect(click.time >= its.last_timer || row.is_late, "a timer has fired early");
        if (job_.has_table && !its.timers.empty() && click.time != job_.outlier_time)
            expect(its.timers.begin()->first > click.time - job_.timing.delay.count(),
                   "a table holds back a timer");

        session& open = its.sessions[click.key];
        its.timers.erase({open.deadline, click.key});
        open.deadline = std::max(open.deadline, click.time + session_gap.count());
        its.timers.emplace(open.deadline, click.key);
        const auto profile = its.profiles.find(click.key);
        expect(row.count == ++open.clicks, "a session has a wrong count");
        expect(row.profile == (profile != its.profiles.end() ? profile->second : ""),
               "a click has a wrong profile");
    }
    void on_timer(group& its, const call& row) const {
        expect(!its.timers.empty() && *its.timers.begin() == std::pair(row.time, row.key),
               "a timer is not the earliest");
        expect(row.count == its.sessions.at(row.key).clicks, "a timer sees a wrong state");
        its.timers.erase(its.timers.begin());
        its.sessions.erase(row.key);
        its.last_timer = row.time;
        ++on_.seen["timer"];
    }

    stage& on_;
    job& job_;
    ledger& commits_;
    std::map<std::uint32_t, stream::sink_key> keys_;
    std::map<std::uint32_t, group> groups_;
    std::map<std::uint32_t, group> saved_; ///< as of the savepoint, if they have changed since
    std::set<std::pair<input_id, std::uint64_t>> lost_;
    std::set<std::pair<input_id, std::uint64_t>>
        rowless_letters_; ///< letters whose row is yet to come
};

} // namespace consumer_simulation
