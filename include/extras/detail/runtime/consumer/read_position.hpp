// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/job_rules.hpp"

#include <array>
#include <charconv>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras::detail {

/// Where a partition continues, and how to tell that it is still the same. The checkpoint has it as
/// text, which an operator's tools show.
struct read_position {
    std::uint64_t offset = 0;     ///< of the next record
    std::uint64_t last = 0;       ///< the offset of the last record, if that is less
    std::uint64_t digest = 0;     ///< of that record
    std::uint64_t generation = 0; ///< the source's; 0 if it cannot tell
    std::uint64_t rules = 0;      ///< a stream::job_rules

    bool has_last() const { return last < offset; }

    /// From here on a removed record is lost. Nothing while the partition's beginning is unknown.
    std::optional<std::uint64_t> first_needed() const {
        if (offset != 0) return offset;
        return digest != 0 ? std::optional(digest - 1) : std::nullopt;
    }
    /// At offset 0 the digest is unused, and keeps what was seen of the beginning.
    void note_empty_until(std::uint64_t end) {
        last = 0;
        digest = end + 1;
    }
    /// The partition is empty, and its first offset is unknown. At offset 0 `last` is unused too.
    void note_empty_without_end() {
        last = 1;
        digest = 0;
    }
    bool was_empty_without_end() const { return !first_needed() && last != 0; }

    std::string text() const {
        std::string all;
        for (const auto& [name, field] : fields()) all += name + std::to_string(this->*field);
        return all;
    }
    /// Throws std::runtime_error.
    static read_position of(const std::string& input, std::string_view text) {
        if (const std::optional<read_position> made = parse(text)) return *made;
        throw std::runtime_error(
            "consumer: another program or a later release has written the position of " + input);
    }
    static std::optional<read_position> parse(std::string_view text) {
        read_position made;
        bool is_valid = true;
        for (const auto& [name, field] : fields()) {
            is_valid = is_valid && text.starts_with(name);
            if (!is_valid) break;
            text.remove_prefix(std::string_view(name).size());
            const auto [end, error] =
                std::from_chars(text.data(), text.data() + text.size(), made.*field);
            is_valid = error == std::errc();
            text.remove_prefix(static_cast<std::size_t>(end - text.data()));
        }
        if (!is_valid || !text.empty() ||
            made.rules > static_cast<std::uint64_t>(stream::detail::newest_rules))
            return std::nullopt;
        return made;
    }

private:
    static std::array<std::pair<const char*, std::uint64_t read_position::*>, 5> fields() {
        return {{{"offset=", &read_position::offset},
                 {" last=", &read_position::last},
                 {" digest=", &read_position::digest},
                 {" generation=", &read_position::generation},
                 {" rules=", &read_position::rules}}};
    }
};

} // namespace joinery::extras::detail
