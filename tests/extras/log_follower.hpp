// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <extras/logs.hpp>

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace extras_test {

inline void append(const std::filesystem::path& path, const std::string& bytes) {
    std::ofstream(path, std::ios::binary | std::ios::app) << bytes;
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
    std::map<std::uint64_t, std::uint64_t> read = {}; ///< at the checkpoint
    std::vector<record> since = {};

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

    void checkpoint() {
        for (const record& each : since) read[each.mark.file] = each.mark.end;
        base += std::exchange(since, {}).size();
        std::erase_if(read, [&](const auto& each) { return source.is_gone(p, each.first); });
    }
    /// Goes back to the checkpoint. Returns whether the same records come again.
    bool replays() {
        std::vector<bookmark> marks;
        std::vector<bookmark> notes;
        for (const auto& [file, end] : read) marks.push_back({file, end});
        for (const record& each : since) {
            if (!notes.empty() && notes.back().file == each.mark.file) notes.pop_back();
            notes.push_back(each.mark);
        }
        source.resume(p, {base, marks, notes});
        for (const record& each : since)
            if (poll() != each) return false;
        return true;
    }
};

} // namespace extras_test
