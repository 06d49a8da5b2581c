// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../wire/hash.hpp"
#include "consumer_context.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras::detail {

/// The position of one input, and the checks that its source still has what the position names.
/// A check that fails throws stream::input_changed.
///
/// Invariant  once the input was found replaced, only the same last record lets it go on, also in
///            another generation or on another worker.
class input_cursor {
public:
    input_cursor(consumer_context& context, consumer_topic& topic, std::uint32_t partition,
                 std::uint32_t group, const std::string& stored)
        : context_(context),
          topic_(topic),
          source_(*topic.source),
          partition_(partition),
          group_(group) {
        const std::string name = topic.input_of(partition);
        position_.rules = static_cast<std::uint64_t>(context.rules);
        if (!stored.empty()) position_ = read_position::of(name, stored);
        if (const auto found = context.changed_inputs.find(group, name))
            topic.changes.try_emplace(partition, *found);
    }

    const read_position& position() const { return position_; }
    std::uint64_t offset() const { return position_.offset; }
    /// Continues there, with no record to compare.
    void jump_to(std::uint64_t offset) { position_.last = position_.offset = offset; }

    void seek(std::span<const stream::bookmark> files) {
        if (was_changed() && !position_.has_last()) refuse();
        compares_last_ = source_.seek(partition_, position_, files);
    }
    void check_generation() {
        const std::uint64_t generation = source_.generation(partition_);
        if (position_.generation == 0) position_.generation = generation;
        if (generation != 0 && generation != position_.generation)
            throw stream::input_changed("its topic was deleted and made anew");
    }
    /// Call it for each record that the source hands out. Returns whether it is yet to be handled.
    bool is_new(const stream::message& record) {
        if (compares_last_) compare_last(record);
        if (position_.offset == 0) position_.note_empty_until(record.offset);
        const bool follows_last = position_.has_last() && !is_hidden(record);
        return record.offset >= (follows_last ? position_.last + 1 : position_.offset);
    }
    void pass(const stream::message& record) {
        if (!is_hidden(record)) {
            position_.last = record.offset;
            position_.digest = digest_of(record);
        } else if (!position_.has_last()) {
            position_.last = record.offset + 1;
        }
        position_.offset = record.offset + 1;
    }
    /// The source has no record before `end`. Returns whether the position lies before that.
    bool is_cut_off(std::uint64_t end) {
        compares_last_ = compares_last_ && end <= position_.last;
        if (end > position_.offset) return true;
        if (was_changed() && !compares_last_) refuse();
        return false;
    }
    /// The source has no record from the position to `end`, but perhaps transaction markers. Skip
    /// them. Otherwise retention could delete one, and a restore would report lost records.
    void skip_to(std::uint64_t end) {
        if (was_changed()) return;
        // Records before `end` may have come since the source has caught up. They are still read
        // if they follow the last record, and otherwise only what was polled is safe to skip.
        const std::uint64_t polled =
            (std::max)(position_.offset, source_.polled_offset(partition_));
        if (source_.is_pushed() && !source_.compares_records() && end > position_.offset)
            jump_to(end);
        else if (position_.offset == 0) // it stays 0, so a recreated topic is read whole
            note_empty(end);
        else if (!position_.has_last())
            jump_to(polled);
        else
            position_.offset =
                topic_.has_hidden_tombstones ? polled : (std::max)(position_.offset, end);
    }

    /// After a stream::input_changed, from a check or from the source. Another generation needs no
    /// mark, and the right one may return, as after a start with the wrong cluster's address.
    void on_changed() {
        const std::uint64_t generation = source_.generation(partition_);
        const bool has_other_generation =
            generation != 0 && position_.generation != 0 && generation != position_.generation;
        if (source_.compares_records() && position_.offset != 0 && !has_other_generation)
            topic_.changes[partition_] = last_record();
    }
    bool was_changed() const {
        const auto found = topic_.changes.find(partition_);
        return found != topic_.changes.end() && found->second == last_record();
    }
    /// At a barrier. Returns the position.
    std::string save() {
        if (topic_.changes.contains(partition_)) {
            const std::string name = topic_.input_of(partition_);
            if (!was_changed()) {
                context_.changed_inputs.erase(group_, name);
                topic_.changes.erase(partition_);
            } else if (context_.changed_inputs.find(group_, name) != last_record()) {
                context_.changed_inputs.put(group_, name, last_record());
            }
        }
        return position_.text();
    }

private:
    changed_at last_record() const { return {position_.last, position_.digest}; }
    /// An `end` of 0 also stands for none.
    void note_empty(std::uint64_t end) {
        if (source_.can_confirm_end())
            position_.note_empty_until(source_.polled_offset(partition_));
        else if (end != 0 || source_.end_offset(partition_) == 0U)
            position_.note_empty_until(end);
        else
            position_.note_empty_without_end();
    }
    /// Such a tombstone is never the position's last record, which every program must find again.
    bool is_hidden(const stream::message& record) const {
        return record.has_null_value && topic_.has_hidden_tombstones;
    }
    std::uint64_t digest_of(const stream::message& record) const {
        const auto hash = [](std::string_view text) {
            return wire::content_hash64(std::as_bytes(std::span(text)));
        };
        if (!has_stable_metadata_) return hash(record.bytes);
        const auto time =
            record.timestamp.value_or(stream::start_of_time).time_since_epoch().count();
        return wire::mix(hash(record.bytes), hash(record.key) + static_cast<std::uint64_t>(time));
    }
    // Retention or compaction may have removed that record.
    void compare_last(const stream::message& record) {
        if (record.offset < position_.last) return;
        compares_last_ = false;
        check_generation();
        if (record.offset == position_.last ? digest_of(record) != position_.digest
                                            : was_changed() || source_.keeps_records(partition_))
            refuse();
        if (was_changed()) topic_.changes[partition_].reset();
    }
    [[noreturn]] void refuse() const {
        const std::string lack = position_.has_last()
                                     ? "the record of offset " + std::to_string(position_.last)
                                     : "the offset " + std::to_string(position_.offset);
        throw stream::input_changed("it no longer has " + lack +
                                    ", so it has lost messages or was made anew");
    }

    consumer_context& context_;
    consumer_topic& topic_;
    source_port& source_;
    std::uint32_t partition_, group_;
    bool has_stable_metadata_ = source_.has_stable_metadata();
    read_position position_;
    bool compares_last_ = false;
};

} // namespace joinery::extras::detail
