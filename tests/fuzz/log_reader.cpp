// SPDX-License-Identifier: Apache-2.0
// Any bytes as a log: records of UTF-8, and the same ones whether it grows or is there at once.
#include <extras/detail/connectors/logs/log_reader.hpp>
#include <extras/detail/connectors/logs/rotation.hpp>
#include <extras/zlib/detail/zlib_inflater.hpp>

#include "../extras/connectors/saved_text.hpp"
#include "some_reading.hpp"
#include "target.hpp"

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <unistd.h>
#include <utility>
#include <vector>

namespace log_reader_target {

namespace {

namespace detail = joinery::extras::detail;
using records = std::vector<std::pair<std::uint64_t, std::string>>;
using result = detail::log_reader::result;

constexpr std::size_t max_line = 40;

detail::log_reader open(const std::string& path, const detail::text_reading& reading) {
    return {path,
            detail::readable_file(path),
            std::make_unique<detail::framing>(),
            max_line,
            0,
            &detail::zlib_inflater::make,
            reading};
}

void read(detail::log_reader& from, bool last, records& to) {
    while (to.size() < 1000) {
        joinery::stream::message next;
        const result got = from.next(next, last);
        if (got == result::dry) return;
        if (got == result::busy) continue;
        fuzz::require(next.bookmark.end > (to.empty() ? 0 : to.back().first), "bookmarks ascend");
        fuzz::require(detail::is_utf8(next.bytes) || next.problem == detail::not_decoded, "UTF-8");
        fuzz::require(next.bytes.find_first_of("\r\n") == std::string::npos, "one line");
        fuzz::require(next.bytes.find(std::string(4, '\0')) == std::string::npos, "no gap");
        to.emplace_back(next.bookmark.end, std::string(next.bytes) + std::string(next.problem));
    }
}

void compare(const std::string& path, const std::string& bytes, std::size_t first,
             const detail::text_reading& reading) {
    std::ofstream(path, std::ios::binary) << bytes.substr(0, first);
    detail::log_reader growing = open(path, reading);
    const bool has_begun = growing.head().id != 0 && !growing.head().provisional;
    records grown;
    if (has_begun) read(growing, false, grown);
    std::ofstream(path, std::ios::binary | std::ios::app) << bytes.substr(first);
    detail::log_reader whole = open(path, reading);
    if (whole.head().id == 0) return;
    records all;
    read(whole, true, all);
    // More of the head can change the guess of its encoding, and with that the id.
    if (!has_begun || whole.head().id != growing.head().id) return;
    read(growing, true, grown);
    fuzz::require(grown == all, "the same records");
}

} // namespace

// Input: how much is there at first; whether to pack; what to damage, and the encoding; the file.
void run(const std::uint8_t* data, std::size_t size) {
    fuzz::source in(std::as_bytes(std::span(data, size)));
    const std::size_t first = in.byte();
    const std::size_t how = in.below(3);
    const std::size_t damaged = in.byte();
    std::string bytes(reinterpret_cast<const char*>(in.all().data()), in.all().size());
    fuzz::require(detail::rotation(bytes).series().size() <= bytes.size(), "any name will do");
    const detail::rotation loose(bytes, true, true);
    fuzz::require(loose.series() == loose.stem() && !(loose < loose), "also with its numbers");
    if (how > 0) bytes = extras_test::gzip(bytes);
    if (how > 1) bytes[damaged % bytes.size()] ^= 1;
    const std::string path =
        std::filesystem::temp_directory_path() / ("joinery-fuzz-" + std::to_string(::getpid()));
    try {
        compare(path, bytes, first % (bytes.size() + 1), fuzz::some_reading(damaged));
    } catch (const joinery::stream::source_failure& thrown) {
        fuzz::require(std::string_view(thrown.what()).contains("byte-order mark"), thrown.what());
    }
    std::filesystem::remove(path);
}

const fuzz::target target("log_reader", run);

} // namespace log_reader_target
