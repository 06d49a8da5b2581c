// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../replica/process.hpp"

#include <algorithm>
#include <cinttypes>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// The processes of a job append their standard error to one file, and the rows come from that.
namespace joinery::bench::checkpoints {

using replicas::ns_of;
using replicas::require;

inline constexpr std::size_t worker_count = 5;

inline double seconds_between(std::uint64_t from_ns, std::uint64_t to_ns) {
    return static_cast<double>(static_cast<std::int64_t>(to_ns - from_ns)) / 1e9;
}

/// Something that a process did. Times are those of the machine's monotonic clock.
struct entry {
    std::string what;
    std::uint64_t generation = 0, epoch = 0;
    std::uint64_t value = 0; ///< bytes of a request; nanoseconds of CPU in a submit
    std::uint64_t began = 0, ended = ns_of();

    double seconds() const { return seconds_between(began, ended); }
    void print() const {
        std::fprintf(stderr, "@ %s %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 "\n",
                     what.c_str(), generation, epoch, value, began, ended);
    }
};

/// Follows such a file.
class journal {
public:
    explicit journal(const std::filesystem::path& folder)
        : path(folder / "journal"), file_(path, std::ios::in | std::ios::app) {}

    const std::string path;
    std::vector<entry> entries;

    /// Takes in the new lines. Throws if a process has printed an error.
    void read() {
        for (std::string more; std::getline(file_, more);) {
            line_ += more;
            if (file_.eof()) break;
            require(!line_.starts_with("error: "), line_);
            std::istringstream words(std::exchange(line_, {}));
            entry next;
            if (words.get() == '@' && words >> next.what >> next.generation >> next.epoch >>
                                          next.value >> next.began >> next.ended)
                entries.push_back(next);
        }
        file_.clear();
    }
    /// Those that ended in (from, to], in that order.
    std::vector<entry> all(std::string_view what, std::uint64_t from = 0,
                           std::uint64_t to = UINT64_MAX) const {
        std::vector<entry> found;
        for (const entry& each : entries)
            if (each.ended > from && each.ended <= to && each.what == what) found.push_back(each);
        std::ranges::sort(found, {}, &entry::ended);
        return found;
    }
    /// Waits until `count` entries match, and returns the last of them.
    template <class Predicate>
    entry await(const std::string& what, std::size_t count, Predicate matches) {
        std::size_t seen = 0;
        replicas::await(what, [&] {
            for (read(); count != 0 && seen < entries.size(); ++seen)
                if (entries[seen].what == what && matches(entries[seen])) --count;
            return count == 0;
        });
        return entries[seen - 1];
    }
    /// Waits until all workers know that the epoch is committed.
    entry await_epoch(std::uint64_t epoch) {
        return await("committed", worker_count, [&](const entry& it) { return it.epoch == epoch; });
    }

private:
    std::fstream file_;
    std::string line_;
};

} // namespace joinery::bench::checkpoints
