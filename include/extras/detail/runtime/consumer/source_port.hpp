// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/live_source.hpp"
#include "../../../pushed_source.hpp"
#include "read_position.hpp"

#include <algorithm>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// What a consumer asks of a stream::live_source or a pushed_source, whichever members that has.
class source_port {
public:
    virtual ~source_port() = default;

    /// Takes in new partitions, and returns the number of all.
    virtual std::uint32_t refresh() = 0;
    /// These are all partitions that are read from now on.
    virtual void assign(const std::map<std::uint32_t, read_position>& positions) = 0;
    /// Before any seek, so that no input starts on a file that another one has read.
    virtual void note_bookmarks(std::uint32_t p, std::vector<stream::bookmark> files) = 0;
    /// Returns whether the last record comes once more, to be compared.
    virtual bool seek(std::uint32_t p, const read_position& at,
                      std::span<const stream::bookmark> files) = 0;
    virtual std::optional<stream::message> poll(std::uint32_t p) = 0;

    virtual bool ended(std::uint32_t p) = 0;
    virtual bool caught_up(std::uint32_t p) = 0;
    /// Whether it has, or may have, records from this offset on that a poll does not find yet.
    virtual bool is_awaited(std::uint32_t p, std::uint64_t offset) = 0;
    /// An offset before which all records are polled, which may lie behind the last of them.
    virtual std::optional<std::uint64_t> polled_until(std::uint32_t p) = 0;
    virtual bool is_pushed() const = 0;
    virtual bool is_congested() = 0;
    virtual bool is_unreachable(std::uint32_t p) = 0;
    /// Whether a seek goes back to the last record, where there is one.
    virtual bool compares_records() const = 0;

    /// The last end that the source has heard of.
    virtual std::optional<std::uint64_t> end_offset(std::uint32_t p) = 0;
    /// All records before this offset are polled, even while a later transaction is open.
    virtual std::uint64_t polled_offset(std::uint32_t p) = 0;
    // After request_end, poll_end gives an end that is no older than that call.
    virtual bool can_confirm_end() const = 0;
    virtual void request_end(std::uint32_t p) = 0;
    virtual std::optional<std::uint64_t> poll_end(std::uint32_t p) = 0;
    // The first offset with this timestamp or a later one, else the end. It may wait.
    virtual bool can_find_offsets() const = 0;
    virtual std::uint64_t offset_at(std::uint32_t p, stream::timestamp time) = 0;
    // The end before any open transaction. It may wait.
    virtual bool can_find_end() const = 0;
    virtual std::uint64_t stable_end(std::uint32_t p, stream::timestamp now) = 0;

    /// Makes a format hand out tombstones. Returns whether it would have dropped them.
    virtual bool keep_tombstones() = 0;
    /// The headers of the last record, without the fields that a format has added.
    virtual std::span<const stream::header> source_headers(std::uint32_t p,
                                                           const stream::message& record) = 0;

    virtual std::uint64_t generation(std::uint32_t p) = 0;
    virtual bool keeps_records(std::uint32_t p) = 0;
    virtual bool has_stable_metadata() const = 0;
    /// If not, no partition is unordered, and log_of gives 0.
    virtual bool has_logs() const = 0;
    virtual bool is_unordered(std::uint32_t p) = 0;
    /// Of the last record; 0 unless a partition can have several logs.
    virtual std::uint64_t log_of(std::uint32_t p) = 0;
    virtual std::vector<stream::log_status> list_logs(std::uint32_t p) = 0;
    virtual void prefer_log(std::uint32_t p, std::uint64_t log) = 0;
    virtual std::optional<stream::bookmark> start_bookmark(std::uint32_t p) = 0;
    virtual bool is_gone(std::uint32_t p, std::uint64_t file) = 0;
    virtual std::string place(std::uint32_t p, std::uint64_t offset) = 0;
    virtual std::optional<std::string> poll_warning(std::uint32_t p) = 0;
    virtual std::optional<std::string> poll_loss(std::uint32_t p) = 0;
};

template <class Source>
class source_ref : public source_port {
    static constexpr bool pushes = std::derived_from<Source, pushed_source>;
    static constexpr bool has_files = stream::changing_source<Source>;
    static constexpr bool names_logs = requires(Source& it) { it.log_of(0U); };
    static constexpr bool confirms = requires(Source& it) {
        it.request_end(0U);
        { it.poll_end(0U) } -> std::same_as<std::optional<std::uint64_t>>;
        { it.polled_offset(0U) } -> std::same_as<std::uint64_t>;
    };
    static constexpr bool finds_offsets = requires(Source& it) {
        { it.offset_at(0U, stream::end_of_time) } -> std::same_as<std::uint64_t>;
    };
    static constexpr bool tells_end = requires(Source& it) {
        { it.stable_end(0U) } -> std::same_as<std::uint64_t>;
    };
    static constexpr bool is_format = requires(Source& it) {
        it.keep_tombstones();
        { unparsed_headers(it, 0U) } -> std::same_as<std::span<const stream::header>>;
    };
    static_assert(pushes || stream::live_source<Source>,
                  "a consumer reads a live_source or a pushed_source");

public:
    explicit source_ref(Source& source) : source_(source) {}

    std::uint32_t refresh() override {
        if constexpr (requires { source_.refresh(); }) source_.refresh();
        return source_.partitions();
    }
    void assign(const std::map<std::uint32_t, read_position>& positions) override {
        partition_offsets offsets;
        for (const auto& [p, at] : positions)
            offsets[p] = at.offset == 0 ? std::nullopt : std::optional(at.offset);
        if constexpr (pushes) {
            source_.assign(offsets);
        } else if constexpr (!has_files) { // a seek ends the reading ahead
            for (const auto& each : std::exchange(assigned_, offsets))
                if (each.first < source_.partitions())
                    source_.seek(each.first, each.second.value_or(0));
        }
    }
    void note_bookmarks(std::uint32_t p, std::vector<stream::bookmark> files) override {
        if (has_files) bookmarks_[p] = std::move(files);
    }
    bool seek([[maybe_unused]] std::uint32_t p, const read_position& at,
              [[maybe_unused]] std::span<const stream::bookmark> files) override {
        [[maybe_unused]] const auto rules = static_cast<stream::job_rules>(at.rules);
        if constexpr (requires { source_.set_rules(p, rules); }) source_.set_rules(p, rules);
        if constexpr (has_files)
            source_.resume(p, {at.offset, files, {}, rules, &bookmarks_});
        else if constexpr (!pushes)
            source_.seek(p, at.has_last() ? at.last : at.offset);
        return compares_records() && at.has_last();
    }
    std::optional<stream::message> poll(std::uint32_t p) override {
        if constexpr (pushes)
            return source_.poll_message(p);
        else
            return stream::poll_message(source_, p);
    }

    bool ended(std::uint32_t p) override { return source_.ended(p); }
    bool caught_up([[maybe_unused]] std::uint32_t p) override {
        if constexpr (requires { source_.caught_up(p); }) return source_.caught_up(p);
        return false;
    }
    bool is_awaited([[maybe_unused]] std::uint32_t p,
                    [[maybe_unused]] std::uint64_t offset) override {
        if constexpr (pushes) return source_.is_awaited(p);
        // A busy partition is seldom confirmed as caught up, but each fetch tells its end.
        if constexpr (requires { source_.end_offset(p); })
            if (const auto end = source_.end_offset(p); end && *end <= offset) return false;
        return requires { source_.caught_up(p); } && !caught_up(p);
    }
    std::optional<std::uint64_t> polled_until([[maybe_unused]] std::uint32_t p) override {
        if constexpr (pushes) return source_.position(p);
        if constexpr (requires { source_.end_offset(p); })
            if (const auto end = source_.end_offset(p); caught_up(p)) return end;
        return std::nullopt;
    }
    bool is_pushed() const override { return pushes; }
    bool is_congested() override {
        if constexpr (pushes) return source_.is_congested();
        return false;
    }
    bool is_unreachable([[maybe_unused]] std::uint32_t p) override {
        if constexpr (requires { source_.is_unreachable(p); }) return source_.is_unreachable(p);
        return false;
    }
    bool compares_records() const override { return !has_files && !pushes; }

    std::optional<std::uint64_t> end_offset([[maybe_unused]] std::uint32_t p) override {
        if constexpr (requires { source_.end_offset(p); }) return source_.end_offset(p);
        return std::nullopt;
    }
    std::uint64_t polled_offset([[maybe_unused]] std::uint32_t p) override {
        if constexpr (confirms) return source_.polled_offset(p);
        return 0;
    }
    bool can_confirm_end() const override { return confirms; }
    void request_end([[maybe_unused]] std::uint32_t p) override {
        if constexpr (confirms) source_.request_end(p);
    }
    std::optional<std::uint64_t> poll_end([[maybe_unused]] std::uint32_t p) override {
        if constexpr (confirms) return source_.poll_end(p);
        return std::nullopt;
    }
    bool can_find_offsets() const override { return finds_offsets; }
    std::uint64_t offset_at([[maybe_unused]] std::uint32_t p,
                            [[maybe_unused]] stream::timestamp time) override {
        if constexpr (finds_offsets) return source_.offset_at(p, time);
        return 0;
    }
    bool can_find_end() const override { return tells_end || finds_offsets; }
    std::uint64_t stable_end(std::uint32_t p, stream::timestamp now) override {
        if constexpr (tells_end) return source_.stable_end(p);
        // This date fits nanoseconds. A source with seconds in 32 bits overflows, and finds less.
        constexpr std::chrono::sys_days far_future = std::chrono::January / 1 / 2200;
        const std::uint64_t present_end = offset_at(p, now);
        return (std::max)(present_end, offset_at(p, far_future));
    }

    bool keep_tombstones() override {
        if constexpr (is_format) source_.keep_tombstones();
        return is_format;
    }
    std::span<const stream::header> source_headers([[maybe_unused]] std::uint32_t p,
                                                   const stream::message& record) override {
        if constexpr (is_format) return unparsed_headers(source_, p);
        return has_files ? std::span<const stream::header>() : record.headers;
    }

    std::uint64_t generation([[maybe_unused]] std::uint32_t p) override {
        if constexpr (requires { source_.generation(p); }) return source_.generation(p);
        return 0;
    }
    bool keeps_records([[maybe_unused]] std::uint32_t p) override {
        if constexpr (requires { source_.keeps_records(p); }) return source_.keeps_records(p);
        return false;
    }
    bool has_stable_metadata() const override {
        return requires { requires Source::has_stable_metadata; };
    }
    bool has_logs() const override {
        return names_logs || requires(Source& it) { it.is_unordered(0U); };
    }
    bool is_unordered([[maybe_unused]] std::uint32_t p) override {
        if constexpr (requires { source_.is_unordered(p); }) return source_.is_unordered(p);
        return false;
    }
    std::uint64_t log_of([[maybe_unused]] std::uint32_t p) override {
        if constexpr (names_logs) return source_.log_of(p);
        return 0;
    }
    std::vector<stream::log_status> list_logs([[maybe_unused]] std::uint32_t p) override {
        if constexpr (names_logs) return source_.list_logs(p);
        return {};
    }
    void prefer_log([[maybe_unused]] std::uint32_t p, [[maybe_unused]] std::uint64_t log) override {
        if constexpr (names_logs) source_.prefer_log(p, log);
    }
    bool is_gone([[maybe_unused]] std::uint32_t p, [[maybe_unused]] std::uint64_t file) override {
        if constexpr (has_files) return source_.is_gone(p, file);
        return false;
    }
    std::string place([[maybe_unused]] std::uint32_t p,
                      [[maybe_unused]] std::uint64_t offset) override {
        if constexpr (requires { source_.place(p, offset); }) return source_.place(p, offset);
        return {};
    }
    std::optional<std::string> poll_warning([[maybe_unused]] std::uint32_t p) override {
        if constexpr (requires { source_.poll_warning(p); }) return source_.poll_warning(p);
        return std::nullopt;
    }
    std::optional<stream::bookmark> start_bookmark([[maybe_unused]] std::uint32_t p) override {
        if constexpr (requires { source_.start_bookmark(p); }) return source_.start_bookmark(p);
        return std::nullopt;
    }
    std::optional<std::string> poll_loss([[maybe_unused]] std::uint32_t p) override {
        if constexpr (requires { source_.poll_loss(p); }) return source_.poll_loss(p);
        return std::nullopt;
    }

private:
    Source& source_;
    partition_offsets assigned_;
    stream::bookmarks_by_partition bookmarks_;
};

struct pushed_access {
    static auto& port_factory(pushed_source& source) { return source.port_factory_; }
};

template <class Source>
std::unique_ptr<source_port> make_source_port(Source& source) {
    if constexpr (std::derived_from<Source, pushed_source>)
        if (const auto& factory = pushed_access::port_factory(source)) return factory();
    return std::make_unique<source_ref<Source>>(source);
}

} // namespace joinery::extras::detail
