// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"

#include <extras/zlib/logs.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

namespace extras_test {

inline void append(const std::filesystem::path& path, const std::string& bytes) {
    std::ofstream(path, std::ios::binary | std::ios::app) << bytes;
}

/// A file that was last written an hour ago.
inline void write_old_file(const std::filesystem::path& path, const std::string& bytes) {
    write_file(path, bytes);
    const auto now = std::filesystem::file_time_type::clock::now();
    std::filesystem::last_write_time(path, now - std::chrono::hours(1));
}

/// Nothing depends on the clock: each poll lists the files, and no time has to pass.
inline constexpr joinery::extras::logs_options at_once{
    .rescan = {}, .settle = {}, .forget_after = {}};

/// Reads one partition of logs, and keeps what a job keeps: a checkpoint and the notes since.
struct log_follower {
    using bookmark = joinery::stream::bookmark;
    struct record {
        std::uint64_t offset;
        std::string text; ///< its bytes, or "!" and its problem
        bookmark mark;
        friend bool operator==(const record&, const record&) = default;
    };

    joinery::extras::logs source;
    std::uint32_t p = 0;
    std::uint64_t base = 0;
    std::map<std::uint64_t, bookmark> read = {}; ///< at the checkpoint
    std::vector<record> since = {};
    joinery::stream::job_rules rules = joinery::stream::job_rules::v1_0;

    /// Nothing if the source has caught up or keeps waiting.
    std::optional<record> poll() {
        for (int tries = 0; tries < 20; ++tries) {
            if (const auto next = source.poll_message(p))
                return record{next->offset,
                              next->problem.empty() ? std::string(next->bytes)
                                                    : "!" + std::string(next->problem),
                              next->bookmark};
            if (source.caught_up(p)) break;
        }
        return std::nullopt;
    }
    std::optional<record> next() {
        std::optional<record> found = poll();
        if (found) since.push_back(*found);
        return found;
    }
    std::vector<std::string> rest() {
        std::vector<std::string> texts;
        while (const auto found = next()) texts.push_back(found->text);
        return texts;
    }
    std::string warnings() {
        std::string all;
        while (const auto text = source.poll_warning(p)) all += *text + '\n';
        return all;
    }
    bool warns(const char* of) { return warnings().find(of) != std::string::npos; }

    void checkpoint() {
        for (const record& each : since) read[each.mark.file] = each.mark;
        if (const auto start = source.start_bookmark(p)) read.try_emplace(start->file, *start);
        base += std::exchange(since, {}).size();
        std::erase_if(read, [&](const auto& each) { return source.is_gone(p, each.first); });
    }
    /// Goes back to the checkpoint. Returns whether the same records come again.
    bool replays() {
        std::vector<bookmark> marks;
        std::vector<bookmark> notes;
        for (const auto& [file, mark] : read) marks.push_back(mark);
        for (const record& each : since) {
            if (!notes.empty() && notes.back().file == each.mark.file) notes.pop_back();
            notes.push_back(each.mark);
        }
        source.resume(p, {base, marks, notes, rules});
        for (const record& each : since)
            if (poll() != each) return false;
        return true;
    }
};

struct log_folder : scratch {
    std::filesystem::path operator/(const std::string& name) const { return path() / name; }
    joinery::extras::logs source(const joinery::extras::logs_options& options = at_once) const {
        return joinery::extras::logs({*this / "a*"}, options);
    }
    log_follower follow(const joinery::extras::logs_options& options = at_once) const {
        return {source(options)};
    }
};

/// Lines of 21 bytes that gzip cannot shrink much.
inline std::string noise(std::size_t lines, unsigned seed) {
    std::mt19937 random(seed);
    std::string text;
    for (std::size_t i = 0; i < 2 * lines; ++i)
        text += std::to_string(1'000'000'000 + random() % 1'000'000'000) + (i % 2 == 1 ? "\n" : "");
    return text;
}

} // namespace extras_test
