// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <joinery/stream/checkpointer_events.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <fstream>
#include <map>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace processor {

/// Each has an offset in decimal, which is never inside a word.
using file_positions = std::map<std::string, joinery::stream::input_position>;

/// The relative paths of all files below a folder.
inline std::vector<std::string> files_in(const std::filesystem::path& folder) {
    std::vector<std::string> names;
    for (const auto& entry : std::filesystem::recursive_directory_iterator(folder))
        if (entry.is_regular_file()) names.push_back(entry.path().lexically_relative(folder));
    if (names.empty()) throw std::invalid_argument("there is no file in " + folder.string());
    return names;
}

/// Reads the words of this worker's files, one file after the other.
class file_source {
public:
    struct options {
        std::filesystem::path folder;
        std::uint64_t rate = 0; ///< bytes per second; 0 is unlimited
    };

    file_source(options with, file_positions start)
        : options_(std::move(with)), positions_(std::move(start)) {
        for (const auto& [name, position] : positions_)
            if (!position.has_ended) unread_.push_back(name);
    }

    const file_positions& positions() const { return positions_; }
    bool has_ended() const { return unread_.empty(); }
    bool is_ready() const { return !has_ended() && clock::now() >= next_read_; }

    /// Calls on_word for each word of the next block. Precondition: is_ready().
    void read(auto on_word) {
        const std::string block = read_block();
        for (auto start = block.begin(); start != block.end();) {
            const auto end = std::find_if_not(start, block.end(), is_letter);
            if (start != end) on_word(std::string_view(start, end));
            start = std::find_if(end, block.end(), is_letter);
        }
        if (options_.rate > 0)
            next_read_ = std::max(next_read_, clock::now() - max_burst) +
                         std::chrono::microseconds(block.size() * 1'000'000 / options_.rate);
    }

private:
    using clock = std::chrono::steady_clock;
    static constexpr std::uint64_t max_block = 64 * 1024;
    static constexpr std::chrono::milliseconds max_burst{100};
    static constexpr auto is_letter = [](int c) {
        return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    };

    std::string read_block() {
        const std::filesystem::path path = options_.folder / unread_.front();
        auto& at = positions_.at(unread_.front());
        const std::uint64_t offset = at.position.empty() ? 0 : std::stoull(at.position);
        std::ifstream file(path, std::ios::binary);
        file.seekg(static_cast<std::streamoff>(offset));

        std::string block(block_size(), '\0');
        file.read(block.data(), std::ssize(block));
        block.resize(static_cast<std::size_t>(file.gcount()));
        while (is_letter(file.peek())) block += static_cast<char>(file.get());
        if (!file && !file.eof()) throw std::runtime_error("cannot read " + path.string());

        at = {std::to_string(offset + block.size()), file.eof()};
        if (at.has_ended) unread_.pop_front();
        return block;
    }
    std::size_t block_size() const {
        return options_.rate == 0 ? max_block : std::min(options_.rate / 10 + 1, max_block);
    }

    options options_;
    file_positions positions_;
    std::deque<std::string> unread_;
    clock::time_point next_read_ = clock::now();
};

} // namespace processor
