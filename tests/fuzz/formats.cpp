// SPDX-License-Identifier: Apache-2.0
// Any bytes as a number, a time, a zone, CSV, an access log or JSON Lines. A file gives the same
// records however it grows; numbers agree with strtod, and JSON with simdjson's other parser. Each
// fast path agrees with the general one.
#include <extras/cctz/detail/tzif.hpp>
#include <extras/detail/connectors/formats/access_framing.hpp>
#include <extras/detail/connectors/formats/csv_framing.hpp>
#include <extras/detail/connectors/formats/pattern_framing.hpp>
#include <extras/simdjson/detail/json_framing.hpp>

#include "../extras/connectors/framing_laws.hpp"
#include "../stream/text/fast_paths.hpp"
#include "target.hpp"

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

namespace formats_target {

namespace {

namespace detail = joinery::extras::detail;
namespace stream = joinery::stream;

template <class Framing>
void compare(std::string_view text, std::size_t step, const auto&... options) {
    Framing at_once(options...);
    Framing slowly(options...);
    if (text.size() % 2 == 0) {
        at_once.expect_finished_file();
        slowly.expect_finished_file();
    }
    const auto whole = extras_test::read_growing(at_once, text, text.size() + 1);
    fuzz::require(whole.empty() || (whole[0].first != 0 && whole[0].second != "replay differs"),
                  "all is read, and can be replayed");
    fuzz::require(extras_test::read_growing(slowly, text, step) == whole, "the same records");
}

void read_number(const std::string& text, stream::decimal_mark mark) {
    fuzz::require(stream_test::number_paths_agree(text, mark), "the same number");
    const stream::number read(text, mark);
    char* end = nullptr;
    const double expected = std::strtod(text.c_str(), &end);
    if (mark != stream::decimal_mark::comma && end == text.c_str() + text.size())
        fuzz::require(read.real() == expected, "the nearest double");
    fuzz::require(static_cast<double>(read.integer()) == read.real(), "the same as an integer");
}

/// The first line is the log_format of the others.
void read_by_pattern(std::string_view text, std::size_t step) {
    const std::string_view format = text.substr(0, text.find('\n'));
    std::optional<detail::access_pattern> pattern;
    try {
        pattern.emplace(format);
    } catch (const std::invalid_argument&) {
        return;
    }
    for (const auto rules : {stream::job_rules::v0_4, stream::job_rules::v0_6})
        compare<detail::pattern_framing>(text.substr(format.size()), step, *pattern, rules);
}

void read_json(std::string_view text) {
    detail::json_framing format({}, stream::job_rules::v0_4);
    stream::message record{.bytes = text};
    format.parse(record);
    detail::json_framing lenient({});
    stream::message same{.bytes = text};
    lenient.parse(same);
    if (record.problem.empty()) {
        fuzz::require(extras_test::shown(same) == extras_test::shown(record), "the same fields");
        fuzz::require(detail::with_repaired_strings(text) == text, "valid strings need no repair");
    }
    simdjson::dom::parser other;
    simdjson::dom::object object;
    const auto error = other.parse(std::string(detail::without_mark(text))).get(object);
    if (error == simdjson::SUCCESS)
        fuzz::require(record.problem.empty() || record.problem.find("nested") != text.npos,
                      "valid JSON is read");
    else if (error != simdjson::NUMBER_ERROR) // the other one refuses integers above 64 bits
        fuzz::require(!record.problem.empty(), "invalid JSON is refused");
}

/// The second line is inserted into the first, which leaves most of its layout.
void read_similar_json(std::string_view text, std::size_t at) {
    const std::string_view first = text.substr(0, text.find('\n'));
    std::string second(first);
    if (first != text) second.insert(at % (first.size() + 1), text.substr(first.size() + 1));
    const auto read = [](detail::framing& format, std::string_view line) {
        stream::message record{.bytes = line};
        format.parse(record);
        return extras_test::shown(record);
    };
    detail::json_framing used({});
    detail::json_framing fresh({});
    read(used, first);
    fuzz::require(read(used, second) == read(fresh, second), "the same fields by a known layout");
}

void read_zone(std::string_view text) {
    try {
        if (text.starts_with("TZif")) detail::read_tzif(text);
    } catch (const std::invalid_argument& thrown) {
        fuzz::require(*thrown.what() != '\0', "a cause");
    }
}

// A second line is the pattern.
void read_time(std::string_view text, std::size_t how) {
    auto zone = stream::time_zone().add({}, std::chrono::hours(how < 128 ? 1 : -1));
    zone.abbreviate("CST").abbreviate(how / 32 % 2 == 0 ? "CST" : "CDT", {});
    const auto rules = how / 64 % 2 == 0 ? stream::job_rules::v0_5 : stream::job_rules::v0_4;
    stream::detail::event_clock job{.windows = {.zone = &zone}, .clock = {}, .rules = rules};
    stream::time_options options{.format = static_cast<stream::time_format>(how % 8),
                                 .ambiguous = static_cast<stream::ambiguous_time>(how / 8 % 4)};
    fuzz::require(stream_test::time_paths_agree(text, static_cast<stream::time_format>(how % 8)),
                  "the same time");
    const std::size_t end = text.find('\n');
    if (end != std::string_view::npos) options.pattern = text.substr(end + 1);
    try {
        stream::message{.job_clock = &job}.parse_time(text.substr(0, end), options);
    } catch (const stream::detail::program_fault&) {
        fuzz::require(rules == stream::job_rules::v0_5, "older jobs get bad_field");
    }
}

} // namespace

// Input: which reader; its options; the text.
void run(const std::uint8_t* data, std::size_t size) {
    fuzz::source in(std::as_bytes(std::span(data, size)));
    const std::size_t reader = in.below(5);
    const std::size_t how = in.byte();
    const std::string text(in.empty() ? "" : reinterpret_cast<const char*>(in.all().data()),
                           in.all().size());
    const std::size_t step = 1 + text.size() / 16;
    try {
        if (reader == 0) read_number(text, static_cast<stream::decimal_mark>(how % 5));
        if (reader == 1) read_time(text, how);
    } catch (const stream::bad_field& thrown) {
        fuzz::require(std::string_view(thrown.what()).size() < 400, "a short message");
    }
    if (reader == 1) read_zone(text);
    if (reader == 2) {
        joinery::extras::csv_options options{.separator = "\0\0; "[how % 4],
                                             .header_line = how / 4 % 3};
        if (how >= 128) options.columns = {"a", "b"};
        if (how % 7 == 6) options.quoting = false;
        if (how % 11 >= 7) options.comment = '#';
        if (how % 13 >= 8) options.escape = '\\';
        if (how % 17 == 16) options.directives = false;
        const auto rules = static_cast<stream::job_rules>(how % 5);
        compare<detail::csv_framing>(text, step, options, rules);
    }
    if (reader == 3)
        compare<detail::access_framing>(
            text, step, how % 4 == 0 ? std::optional<int>() : static_cast<int>(how % 4) * 3 - 6);
    if (reader == 3) read_by_pattern(text, step);
    if (reader == 4) read_json(text);
    if (reader == 4) read_similar_json(text, how);
}

const fuzz::target target("formats", run);

} // namespace formats_target
