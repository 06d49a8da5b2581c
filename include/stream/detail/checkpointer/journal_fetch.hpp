// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "object_io.hpp"

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// Reads the journals that the processor has asked for, and hands them out in parts. As a download
/// does, it asks for a lost object again and again.
///
/// Cost       each object is read once. They come group by group, so that the processor can load
///            one journal while the next is read. Reading pauses while eight objects wait.
class journal_fetch {
public:
    /// The share must not change until all parts are polled.
    journal_fetch(context& shared, const manifest& share) : context_(shared), share_(share) {}

    bool is_complete() const { return polled_bytes_ == total_bytes_; }
    bool awaits(const object_name& name) const { return pieces_.contains(name); }
    std::uint64_t total_bytes() const { return total_bytes_; }
    std::uint64_t polled_bytes() const { return polled_bytes_; }

    void add(const std::vector<std::uint32_t>& groups) {
        for (const std::uint32_t group : groups)
            if (!share_.journals.contains(group))
                throw std::invalid_argument(
                    "checkpointer: this member has no journal of key group " +
                    std::to_string(group) + " to fetch");
        for (const std::uint32_t group : groups)
            if (groups_.insert(group).second) locate(group, share_.journals.at(group));
    }
    void advance(object_io& io) {
        for (; !wanted_.empty() && io.has_room(ready_.size()); wanted_.pop_front())
            io.get(wanted_.front(), share_.objects.at(wanted_.front()));
        log_progress();
    }
    void on_object(object_io::fetched object) {
        if (!object.value) return wanted_.push_back(object.name);
        ready_.push_back(
            {std::move(*object.value), std::move(pieces_.extract(object.name).mapped())});
    }
    std::optional<checkpoint_part> poll() {
        if (ready_.empty()) return std::nullopt;
        const piece next = pop_front(ready_.front().pieces).value();
        const auto bytes = bytes_of(ready_.front().value).subspan(next.from.offset, next.from.size);
        checkpoint_part part{next.group, next.offset, {bytes.begin(), bytes.end()}};
        polled_bytes_ += bytes.size();
        if (ready_.front().pieces.empty()) ready_.pop_front();
        return part;
    }

private:
    static constexpr std::chrono::seconds log_period{5};

    struct piece {
        extent from;
        std::uint32_t group;
        std::uint64_t offset; ///< in the journal
    };
    struct ready_object {
        std::string value;
        std::deque<piece> pieces;
    };

    void locate(std::uint32_t group, const stored_journal& journal) {
        std::uint64_t offset = journal.begin;
        for (const extent& each : journal.extents) {
            if (!pieces_.contains(each.object)) wanted_.push_back(each.object);
            pieces_[each.object].push_back({each, group, offset});
            offset += each.size;
        }
        total_bytes_ += offset - journal.begin;
    }
    void log_progress() {
        if (is_complete()) return;
        if (!next_log_) next_log_ = context_.now + log_period;
        if (context_.now < *next_log_) return;
        next_log_ = context_.now + log_period;
        context_.log(false, "restore_progress",
                     "the restore of " + std::to_string(groups_.size()) + " key groups has read " +
                         std::to_string(polled_bytes_ / 1'000'000) + " of " +
                         std::to_string(total_bytes_ / 1'000'000) + " MB (" +
                         std::to_string(100 * polled_bytes_ / total_bytes_) + " %)");
    }

    context& context_;
    const manifest& share_;
    std::set<std::uint32_t> groups_;
    std::map<object_name, std::deque<piece>> pieces_; ///< of the objects that have yet to come
    std::deque<object_name> wanted_;
    std::deque<ready_object> ready_;
    std::uint64_t total_bytes_ = 0, polled_bytes_ = 0;
    std::optional<time_point> next_log_;
};

} // namespace joinery::stream::detail::checkpointing
