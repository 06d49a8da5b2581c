// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "object_io.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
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
    /// If the share changes before all parts are polled, call relocate.
    journal_fetch(context& shared, const manifest& share) : context_(shared), share_(share) {}

    bool is_complete() const { return polled_bytes_ == total_bytes_; }
    bool awaits(const object_name& name) const { return pieces_.contains(name); }
    bool has_part() const { return !ready_.empty(); }
    std::uint64_t total_bytes() const { return total_bytes_; }
    std::uint64_t polled_bytes() const { return polled_bytes_; }
    std::uint64_t unpolled_bytes(std::uint32_t group) const {
        return unpolled_.contains(group) ? unpolled_.at(group) : 0;
    }
    /// The groups that wait for this object.
    group_set groups_in(const object_name& name) const {
        group_set groups;
        if (awaits(name))
            for (const piece& each : pieces_.at(name)) groups.insert(each.group);
        return groups;
    }

    void add(const std::vector<std::uint32_t>& groups) {
        for (const std::uint32_t group : groups)
            if (!share_.journals.contains(group))
                throw std::invalid_argument(
                    "checkpointer: this member has no journal of key group " +
                    std::to_string(group) + " to fetch");
        for (const std::uint32_t group : groups) add_tail(group, share_.journals.at(group).begin);
    }
    void add_tails(const journal_offsets& offsets) {
        for (const auto& [group, from] : offsets) add_tail(group, from);
    }
    /// Returns false, and adds nothing, if the journal lacks some of these bytes.
    bool add_range(std::uint32_t group, std::uint64_t from, std::uint64_t to) {
        if (!locate(group, from, to)) return false;
        unpolled_[group] += to - from;
        total_bytes_ += to - from;
        return true;
    }
    /// Finds the bytes of objects that the share has dropped. Returns the groups that it has lost
    /// bytes of, which must be removed.
    group_set relocate(const manifest& former, object_io& io) {
        std::vector<piece> moved;
        for (auto& [name, pieces] : pieces_)
            if (!share_.objects.contains(name) ||
                share_.objects.at(name) != former.objects.at(name))
                for (const piece& each : std::exchange(pieces, {})) moved.push_back(each);
        cancel_unneeded(io);
        group_set trimmed;
        for (const piece& each : moved)
            if (!locate(each.group, each.offset, each.offset + each.from.size))
                trimmed.insert(each.group);
        return trimmed;
    }
    /// No further part of these groups comes.
    void remove(const group_set& groups, object_io& io) {
        const auto is_removed = [&](const piece& each) { return groups.contains(each.group); };
        for (auto& each : pieces_) std::erase_if(each.second, is_removed);
        for (ready_object& each : ready_) std::erase_if(each.pieces, is_removed);
        std::erase_if(ready_, [](const ready_object& each) { return each.pieces.empty(); });
        cancel_unneeded(io);
        for (const std::uint32_t group : groups) total_bytes_ -= std::exchange(unpolled_[group], 0);
    }

    /// Holds `reserved` objects fewer than it could.
    void advance(object_io& io, std::size_t reserved = 0) {
        for (; !wanted_.empty() && io.has_room(ready_.size() + reserved); wanted_.pop_front())
            if (awaits(wanted_.front()))
                io.get(wanted_.front(), share_.objects.at(wanted_.front()));
    }
    void log_progress() {
        if (is_complete()) return;
        if (!next_log_) next_log_ = context_.now + log_period;
        if (context_.now < *next_log_) return;
        next_log_ = context_.now + log_period;
        context_.log(false, "restore_progress",
                     "the restore of " + std::to_string(unpolled_.size()) +
                         " key groups has read " + std::to_string(polled_bytes_ / 1'000'000) +
                         " of " + std::to_string(total_bytes_ / 1'000'000) + " MB (" +
                         std::to_string(100 * polled_bytes_ / total_bytes_) + " %)");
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
        unpolled_.at(next.group) -= bytes.size();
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

    void add_tail(std::uint32_t group, std::uint64_t from) {
        if (!unpolled_.contains(group)) add_range(group, from, share_.journals.at(group).end());
    }
    bool locate(std::uint32_t group, std::uint64_t from, std::uint64_t to) {
        const auto found = share_.journals.find(group);
        if (found == share_.journals.end()) return false;
        stored_journal rest = found->second;
        if (from < rest.begin || to > rest.end()) return false;
        rest.trim(from);
        for (extent each : rest.extents) {
            if (from == to) break;
            each.size = static_cast<std::uint32_t>(std::min<std::uint64_t>(each.size, to - from));
            if (!awaits(each.object)) wanted_.push_back(each.object);
            pieces_[each.object].push_back({each, group, from});
            from += each.size;
        }
        return true;
    }
    void cancel_unneeded(object_io& io) {
        for (const auto& [name, pieces] : pieces_)
            if (pieces.empty()) io.cancel(name);
        std::erase_if(pieces_, [](const auto& each) { return each.second.empty(); });
    }

    context& context_;
    const manifest& share_;
    std::map<std::uint32_t, std::uint64_t> unpolled_; ///< bytes of each group
    std::map<object_name, std::deque<piece>> pieces_; ///< of the objects that have yet to come
    std::deque<object_name> wanted_;
    std::deque<ready_object> ready_;
    std::uint64_t total_bytes_ = 0, polled_bytes_ = 0;
    std::optional<time_point> next_log_;
};

} // namespace joinery::stream::detail::checkpointing
