// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/checkpoint_store.hpp"
#include "../runtime/consumer/read_position.hpp"

#include <array>
#include <charconv>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>

namespace joinery::extras::detail {

/// Moves one input of a consumer's job to another offset. It throws as stream::checkpoint_store.
///
/// Invariant  the change is one compare-and-set of the head, and applies at most once.
class input_seek {
public:
    using stored_job = stream::detail::checkpointing::stored_job;

    struct options {
        bool may_go_back = false;
        bool forgets_topic_id = false;
    };

    input_seek(std::string input, const std::string& offset, const options& how)
        : input_(std::move(input)), options_(how) {
        const char* const end = offset.data() + offset.size();
        const auto parsed = std::from_chars(offset.data(), end, offset_);
        if (parsed.ec != std::errc() || parsed.ptr != end || offset_ > INT64_MAX)
            throw std::invalid_argument("an offset is a number from 0 to 2^63 - 1");
    }

    /// Returns what has changed, for the operator.
    std::string apply(stored_job job) {
        const head before = job.read();
        checked_position(before);
        if (reads_files(job, before))
            throw std::runtime_error(input_ + " reads log files, which continue by their bytes");
        job.change([this](head& next) {
            if (has_applied(next)) return false;
            read_position position = checked_position(next);
            former_offset_ = position.offset;
            position.last = position.offset = offset_;
            position.digest = 0;
            // Reading from offset 0 skips nothing, so the topic may be a recreated one.
            if (offset_ == 0 || options_.forgets_topic_id) position.generation = 0;
            position_ = position.text();
            move_input(next, input_, position_);
            written_ = next.last_rollback;
            return true;
        });
        return input_ + " continues at offset " + std::to_string(offset_) + ", in epoch " +
               std::to_string(written_.value().second) + consequence() +
               (options_.forgets_topic_id ? "; the topic's id is forgotten" : "");
    }

private:
    using head = stream::detail::checkpointing::head;

    /// Throws unless the input can be moved from there.
    read_position checked_position(const head& current) const {
        if (current.is_finished)
            throw std::runtime_error("the job has finished; roll it back first");
        if (!current.inputs.contains(input_))
            throw std::runtime_error("the job has no input '" + input_ + "', but " +
                                     names_of_inputs(current));
        if (!is_of_consumer(current)) throw std::runtime_error(input_ + " is no consumer's input");
        if (current.latest().has_ended(input_))
            throw std::runtime_error(input_ + " has ended; roll the job back first");
        const read_position position = stored_position(current);
        if (offset_ < position.offset && !options_.may_go_back)
            throw std::runtime_error(input_ + " is at offset " + std::to_string(position.offset) +
                                     " already; with --backwards, records are handled again");
        return position;
    }
    /// An input without a position is at offset 0, with the rules of the job's other inputs.
    read_position stored_position(const head& current) const {
        const auto& stored = current.latest().inputs;
        const auto found = stored.find(input_);
        if (found != stored.end() && !found->second.first.empty())
            return read_position::of(input_, found->second.first);
        for (const auto& [name, state] : stored)
            if (!state.first.empty()) return {.rules = read_position::of(name, state.first).rules};
        return {.rules = static_cast<std::uint64_t>(stream::detail::newest_rules)};
    }
    /// The consumer's table of inputs has the bookmarks of files, which overrule the offset.
    bool reads_files(const stored_job& job, const head& current) const {
        using bookmark = std::pair<std::uint64_t, std::array<std::uint64_t, 3>>;
        const std::optional<std::string> value =
            job.find_entry(current.latest(), current.ties.at(input_),
                           stream::detail::keyed::reserved_table::inputs, input_);
        std::pair<std::int64_t, std::map<std::uint64_t, bookmark>> time_and_files;
        if (value && !wire::decode_nested(std::as_bytes(std::span(*value)), time_and_files))
            throw std::runtime_error("a later release has written the state of " + input_);
        return !time_and_files.second.empty();
    }
    /// A write whose reply was lost may have applied. Another seek may have got the same numbers.
    bool has_applied(const head& current) const {
        if (current.last_rollback != written_) return false;
        for (const auto& each : current.checkpoints) {
            if (each.about.epoch != current.last_rollback.second) continue;
            const auto found = each.content.inputs.find(input_);
            return found != each.content.inputs.end() && found->second.first == position_;
        }
        return true; // the job has gone on, and has dropped that checkpoint
    }

    std::string consequence() const {
        if (offset_ > former_offset_) return range_text(former_offset_, offset_) + " skipped";
        if (offset_ < former_offset_) return range_text(offset_, former_offset_) + " handled again";
        return {};
    }
    static std::string range_text(std::uint64_t first, std::uint64_t end) {
        if (end == first + 1) return "; offset " + std::to_string(first) + " is";
        return "; offsets " + std::to_string(first) + " to " + std::to_string(end - 1) + " are";
    }
    /// A consumer ties each input to a key group, and names it TOPIC/PARTITION.
    bool is_of_consumer(const head& current) const {
        const std::size_t slash = input_.find_last_not_of("0123456789");
        return current.has_journals() && current.ties.contains(input_) &&
               slash != std::string::npos && input_[slash] == '/';
    }
    static std::string names_of_inputs(const head& current) {
        std::string names;
        for (const auto& each : current.inputs) names += (names.empty() ? "" : ", ") + each.first;
        return names.empty() ? "none at all" : names;
    }

    std::string input_;
    std::uint64_t offset_ = 0;
    options options_;

    // Of the last write.
    std::optional<head::epoch_name> written_;
    std::uint64_t former_offset_ = 0;
    std::string position_;
};

} // namespace joinery::extras::detail
