// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../crdt/lattice.hpp"
#include "../../../../stream/checkpointer_events.hpp"
#include "../../../../wire/codec.hpp"
#include "job_summary.hpp"

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::extras::detail {

/// A committed checkpoint as bytes, whatever the types of the program.
struct local_checkpoint {
    using bytes = std::vector<std::byte>;
    struct journal {
        stream::checkpoint_journal about;
        bytes content;
    };

    std::uint64_t generation = 0, epoch = 0;
    std::map<std::string, std::uint32_t> input_groups;
    std::map<std::string, stream::input_position> inputs;
    std::map<std::uint32_t, journal> journals;
    std::map<std::uint32_t, bytes> summaries;
    std::optional<std::int64_t> watermark;
};

/// Acts as the checkpointer of a job with one worker, whose epochs begin on request and commit at
/// once. It has neither store nor clock.
template <class Summary>
class local_checkpointer {
    static constexpr bool has_summary = !std::same_as<Summary, std::monostate>;

public:
    using snapshot = stream::checkpoint_snapshot<Summary>;
    using event = stream::checkpoint_event<Summary>;

    explicit local_checkpointer(local_checkpoint stored) : stored_(std::move(stored)) {}

    const local_checkpoint& stored() const { return stored_; }
    bool is_epoch_requested() const { return is_epoch_requested_; }
    std::optional<std::string> take_failure() { return std::exchange(failure_, std::nullopt); }
    /// The first input that has not ended in the checkpoint, or null.
    const std::string* open_input() const {
        for (const auto& [name, position] : stored_.inputs)
            if (!position.has_ended) return &name;
        return nullptr;
    }

    /// Leaves out the summaries from before the drop_totals with this number. The next commit
    /// erases them.
    void drop_summaries(std::uint32_t drop) { drop_ = drop; }
    void begin_generation(std::uint32_t key_groups) {
        key_groups_ = key_groups;
        stream::checkpoint_restore<Summary> restore;
        restore.generation = restore.token = ++stored_.generation;
        restore.epoch = stored_.epoch;
        restore.members = {{"driver", ""}};
        restore.owners.resize(key_groups);
        restore.inputs = stored_.inputs;
        for (const auto& [name, stored] : stored_.inputs)
            if (restore.first_position.empty()) restore.first_position = stored.position;
        restore.input_groups = stored_.input_groups;
        restore.watermark = restore.last_watermark = stored_.watermark;
        restore.summary = merged_summary();
        for (auto& [group, journal] : stored_.journals) {
            journal.about.token = restore.token;
            restore.journals[group] = journal.about;
        }
        parts_.clear();
        events_.clear();
        events_.emplace_back(std::move(restore));
    }
    void begin_epoch(stream::epoch_kind kind) {
        kind_ = kind;
        is_epoch_requested_ = false;
        events_.emplace_back(stream::checkpoint_begin{stored_.generation, stored_.epoch + 1, kind});
    }

    // As in stream::checkpointer.
    std::optional<event> poll() { return pop(events_); }
    void fetch(std::uint64_t, const std::vector<std::uint32_t>& groups) {
        for (const std::uint32_t group : groups) {
            const auto& [about, content] = stored_.journals.at(group);
            parts_.push_back({group, about.begin, content});
        }
    }
    std::optional<stream::checkpoint_part> poll_part(std::uint64_t) { return pop(parts_); }
    void submit(std::uint64_t generation, std::uint64_t epoch, snapshot state) {
        stored_.epoch = epoch;
        stored_.inputs = std::move(state.inputs);
        if (state.watermark) stored_.watermark = state.watermark;
        std::erase_if(stored_.summaries,
                      [&](const auto& each) { return is_dropped_summary(each.second, drop_); });
        if constexpr (has_summary)
            for (const auto& [group, summary] : state.summaries)
                stored_.summaries[group] = wire::encode(summary);
        for (const auto& [group, append] : state.journals) {
            auto& [about, content] = stored_.journals.at(group);
            const auto trimmed = static_cast<std::ptrdiff_t>(append.begin - about.begin);
            content.erase(content.begin(), content.begin() + trimmed);
            content.insert(content.end(), append.bytes.begin(), append.bytes.end());
            about.append(epoch, append.bytes, append.begin);
        }
        events_.emplace_back(stream::checkpoint_committed<Summary>{
            generation, epoch, kind_, state.watermark, merged_summary()});
    }
    void confirm_restore(std::uint64_t) {}
    void confirm_commit(std::uint64_t, std::uint64_t epoch) {
        if (kind_ == stream::epoch_kind::end && epoch == stored_.epoch)
            events_.emplace_back(stream::checkpoint_finished<Summary>{epoch});
    }
    void fail(std::uint64_t, std::string reason) {
        failure_ = std::move(reason);
        begin_generation(key_groups_);
    }
    void request_epoch() { is_epoch_requested_ = true; }
    /// The next generation has it.
    void add_tied_input(const std::string& name, std::uint32_t group) {
        stored_.input_groups[name] = group;
        stored_.inputs.try_emplace(name);
        stored_.journals.try_emplace(group);
    }

private:
    template <class T>
    static std::optional<T> pop(std::deque<T>& queue) {
        if (queue.empty()) return std::nullopt;
        std::optional<T> first = std::move(queue.front());
        queue.pop_front();
        return first;
    }
    Summary merged_summary() const {
        Summary all{};
        for (const auto& each : stored_.summaries) {
            if (is_dropped_summary(each.second, drop_)) continue;
            if constexpr (has_summary)
                crdt::merge(all, Summary::from_bytes(each.second));
            else
                throw std::runtime_error("consumer_driver: the checkpoint has totals, and this "
                                         "program has none");
        }
        return all;
    }

    local_checkpoint stored_;
    std::uint32_t key_groups_ = 0;
    std::uint32_t drop_ = 0;
    std::deque<event> events_;
    std::deque<stream::checkpoint_part> parts_;
    stream::epoch_kind kind_ = stream::epoch_kind::regular;
    bool is_epoch_requested_ = false;
    std::optional<std::string> failure_;
};

} // namespace joinery::extras::detail
