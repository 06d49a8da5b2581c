// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../live_source.hpp"
#include "live_partition.hpp"
#include "partition_reader.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// A partition that wants records.
struct open_partition {
    partition_reader* reader;
    live_partition* owner;
};

/// The source of a live job as the worker's core sees it, during one worker::feed.
class source_port {
public:
    virtual std::optional<std::string> poll_warning(std::uint32_t p) = 0;
    virtual bool is_unreachable(std::uint32_t p) = 0;
    virtual bool has_bookmarks() const = 0;
    /// Reads a run of records for each partition. Returns whether there may be more.
    virtual bool feed(std::span<const open_partition> open, const live_context& in) = 0;

protected:
    ~source_port() = default;
};

/// Job is a typed_job. For Schedule see worker::feed.
template <live_source Source, class Job, class Schedule>
class typed_source final : public source_port {
public:
    typed_source(Source& from, const Job& job, Schedule& schedule)
        : from_(from), job_(job), schedule_(schedule) {}

    std::optional<std::string> poll_warning([[maybe_unused]] std::uint32_t p) override {
        // Only a source that waits for its server can say why it has no partitions.
        if constexpr (!requires { from_.is_unreachable(p); })
            if (from_.partitions() == 0) return std::nullopt;
        if constexpr (requires { from_.poll_warning(p); })
            if (auto text = from_.poll_warning(p)) return std::move(*text);
        return std::nullopt;
    }
    bool is_unreachable([[maybe_unused]] std::uint32_t p) override {
        if constexpr (requires { from_.is_unreachable(p); }) return from_.is_unreachable(p);
        return false;
    }
    bool has_bookmarks() const override { return changing_source<Source>; }
    bool feed(std::span<const open_partition> open, const live_context& in) override {
        std::vector<std::size_t> calls(open.size());
        return schedule_(open.size(), [&](std::size_t i) {
            return open[i].reader->feed(from_, job_, *open[i].owner, in, calls[i]++);
        });
    }

private:
    Source& from_;
    const Job& job_;
    Schedule& schedule_;
};

} // namespace joinery::stream::detail
