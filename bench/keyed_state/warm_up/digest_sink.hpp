// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "digest.hpp"

#include <stream/live_step.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <fcntl.h>
#include <filesystem>
#include <string>
#include <sys/file.h>
#include <unistd.h>
#include <utility>
#include <vector>

namespace joinery::bench::keyed::warm_up {

struct transaction {
    double time = 0;
    digest rows; ///< all of the partition so far
    std::int64_t key_size = 0;
    std::array<std::byte, 96> key_bytes{};

    stream::sink_key key() const { return {key_bytes.begin(), key_bytes.begin() + key_size}; }
    void set_key(const stream::sink_key& key) {
        require(key.size() <= key_bytes.size(), "a sink's key is too long");
        std::ranges::copy(key, key_bytes.begin());
        key_size = std::ssize(key);
    }
};
static_assert(4096 % sizeof(transaction) == 0, "a kill could tear a write that spans two pages");

/// The transactions of one partition. Nothing is synced.
class transaction_file {
public:
    transaction_file(const std::filesystem::path& folder, std::uint32_t partition)
        : file_(::open((folder / ("rows-" + std::to_string(partition))).c_str(),
                       O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0600)) {
        require(file_ >= 0, "the sink has no folder");
    }
    transaction_file(const transaction_file&) = delete;
    transaction_file& operator=(const transaction_file&) = delete;
    ~transaction_file() { ::close(file_); }

    /// Until this object ends.
    void lock() const { ::flock(file_, LOCK_EX); }
    void append(const transaction& next) const {
        require(::write(file_, &next, sizeof next) == sizeof next, "the sink cannot write");
    }
    transaction last() const { return size() == 0 ? transaction() : read_from(size() - 1).back(); }
    std::vector<transaction> read_from(std::size_t first) const {
        std::vector<transaction> found(size() - first);
        const std::size_t bytes = found.size() * sizeof(transaction);
        const auto offset = static_cast<off_t>(first * sizeof(transaction));
        require(std::cmp_equal(::pread(file_, found.data(), bytes, offset), bytes),
                "the sink cannot read");
        return found;
    }

private:
    std::size_t size() const {
        return static_cast<std::size_t>(::lseek(file_, 0, SEEK_END)) / sizeof(transaction);
    }

    int file_;
};

/// An extras::live_sink that keeps when rows came, and their digest.
struct digest_sink {
    std::filesystem::path folder;

    stream::sink_key read_key(stream::sink_slot slot) const {
        return transaction_file(folder, slot.index()).last().key();
    }
    stream::sink_key commit(const stream::step_head& step, auto&& write_rows) const {
        const transaction_file file(folder, step.slot.index());
        file.lock();
        transaction next = file.last();
        if (next.key() != step.from) return next.key();
        write_rows(next.rows);
        next.set_key(step.to);
        next.time = replicas::now();
        file.append(next);
        return step.to;
    }
};

} // namespace joinery::bench::keyed::warm_up
