// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "input.hpp"

#include <joinery/stream/source.hpp>
#include <joinery/wire/hash.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

namespace cluster {

namespace stream = joinery::stream;

// The text of all files as the input of a job. A record is some whole lines of one file, or no bytes
// for a file that cannot be read. Its offset is its number in the partition.
//
// Whoever wants to see what happens can slow it down: `allow` says how much of each partition is
// there yet.
class text_source {
public:
    text_source(const std::vector<std::string>& inputs, std::size_t partitions,
                std::size_t record_bytes)
        : files_(list_files(inputs)),
          record_bytes_(std::max<std::size_t>(record_bytes, 1)),
          readers_(partitions) {}

    std::uint32_t partitions() const { return static_cast<std::uint32_t>(readers_.size()); }
    void seek(std::uint32_t p, std::uint64_t offset) {
        reader& at = open(p);
        at.next = std::min<std::uint64_t>(offset, at.text->records());
        begun_ = std::max(begun_, at.part());
    }
    std::optional<stream::record> poll(std::uint32_t p) {
        reader& at = open(p);
        if (waits(p)) return std::nullopt;
        const std::uint64_t offset = at.next++;
        ++given_;
        return stream::record{offset, at.text->text(at.text->record(offset))};
    }
    bool ended(std::uint32_t p) { return open(p).next == records(p); }
    std::uint64_t generation(std::uint32_t p) {
        return joinery::wire::mix(open(p).text->bytes(), records(p)) | 1U;
    }

    void allow(double part) { allowed_ = part; }
    // The part that was counted, somewhere, before this process went on with it.
    double begun() const { return begun_; }
    // Whether there is no record now.
    bool waits(std::uint32_t p) {
        const double some = 1e-6; // of a record, for rounding
        const auto allowed = allowed_ * static_cast<double>(records(p)) + some;
        return ended(p) || static_cast<double>(open(p).next + 1) > allowed;
    }
    std::uint64_t next(std::uint32_t p) { return open(p).next; }
    std::uint64_t records(std::uint32_t p) { return open(p).text->records(); }
    std::uint64_t given() const { return given_; }

    // Every how many records the largest partition is to be cut for about so many cuts. Nothing is
    // read for it.
    std::uint64_t cut_every(std::uint64_t cuts) const {
        std::vector<std::uint64_t> records(readers_.size());
        for (const input_file& each : files_) {
            std::error_code failed;
            const std::uintmax_t bytes = std::filesystem::file_size(each.path, failed);
            records[partition_of(each.name, records.size())] +=
                1 + (failed ? 0 : bytes / record_bytes_);
        }
        return std::max<std::uint64_t>(*std::max_element(records.begin(), records.end()) / cuts, 1);
    }

private:
    struct reader {
        std::optional<partition_input> text;
        std::uint64_t next = 0;

        double part() const {
            return static_cast<double>(next) /
                   static_cast<double>(std::max<std::size_t>(text->records(), 1));
        }
    };

    // Files are read once their partition is asked for.
    reader& open(std::uint32_t p) {
        reader& at = readers_.at(p);
        if (!at.text) at.text.emplace(files_, p, readers_.size(), record_bytes_);
        return at;
    }

    std::vector<input_file> files_;
    std::size_t record_bytes_;
    std::vector<reader> readers_;
    double allowed_ = 1;
    double begun_ = 0;
    std::uint64_t given_ = 0;
};

} // namespace cluster
