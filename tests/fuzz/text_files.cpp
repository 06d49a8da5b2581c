// SPDX-License-Identifier: Apache-2.0
// Any bytes as a text file: lines of UTF-8 or a source_failure, and the same in blocks of any size.
#include <extras/zlib/text_files.hpp>

#include "../extras/connectors/saved_text.hpp"
#include "some_reading.hpp"
#include "target.hpp"

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <unistd.h>
#include <utility>
#include <vector>

namespace text_files_target {

namespace {

namespace detail = joinery::extras::detail;
namespace stream = joinery::stream;
using records = std::vector<std::pair<std::uint64_t, std::optional<std::string>>>;

constexpr std::size_t max_line = 40;

records read(const detail::text_part& file, stream::job_rules rules, std::size_t block,
             std::uint64_t from) {
    detail::text_lines lines({file}, max_line, rules, block);
    lines.seek(from);
    records found;
    while (!lines.ended() && found.size() < 1000) {
        try {
            const auto next = lines.poll([](const std::string&) {});
            if (!next) continue;
            fuzz::require(next->offset >= from && next->offset < lines.end(), "offsets ascend");
            fuzz::require(detail::utf8_prefix(next->bytes) == next->bytes.size() &&
                              next->bytes.find_first_of("\r\n") == std::string::npos,
                          "one line of UTF-8");
            found.emplace_back(next->offset, next->bytes);
            from = next->offset + 1;
        } catch (const stream::unreadable_record& bad) {
            found.emplace_back(bad.offset(), std::nullopt);
            lines.seek(from = bad.offset() + 1);
        }
    }
    return found;
}

void compare(const std::string& path, std::size_t block, std::size_t skipped,
             const detail::text_reading& reading) {
    const detail::readable_file found(path);
    detail::unpacked_file unpacked(path, found.stamp(), &detail::zlib_inflater::make);
    const detail::file_form form = reading.form_of(unpacked.head());
    // Also what is refused: the same bytes may follow a head that is text.
    const detail::text_part file{path, found.stamp(), form, unpacked.is_gzip(), found.size()};
    records all = read(file, reading.rules, 4096, 0);
    if (all.size() == 1000) return;
    std::erase_if(all, [&](const auto& each) { return each.first < skipped; });
    try {
        fuzz::require(read(file, reading.rules, block, skipped) == all, "the same records");
    } catch (const stream::source_failure& thrown) {
        fuzz::require(false, thrown.what());
    }
}

} // namespace

// Input: a block size; an offset; whether to pack; what to damage, and the encoding; the file.
void run(const std::uint8_t* data, std::size_t size) {
    fuzz::source in(std::as_bytes(std::span(data, size)));
    const std::size_t block = 1 + in.below(64);
    const std::size_t skipped = in.byte();
    const std::size_t how = in.below(3);
    const std::size_t damaged = in.byte();
    std::string bytes(reinterpret_cast<const char*>(in.all().data()), in.all().size());
    if (how > 0) bytes = extras_test::gzip(bytes);
    if (how > 1) bytes[damaged % bytes.size()] ^= static_cast<char>(block);
    const std::string path =
        std::filesystem::temp_directory_path() / ("joinery-fuzz-" + std::to_string(::getpid()));
    std::ofstream(path, std::ios::binary) << bytes;
    try {
        compare(path, block, skipped, fuzz::some_reading(damaged));
    } catch (const stream::source_failure& thrown) {
        fuzz::require(std::string_view(thrown.what()).find(path) != std::string::npos, "named");
    }
    std::filesystem::remove(path);
}

const fuzz::target target("text_files", run);

} // namespace text_files_target
