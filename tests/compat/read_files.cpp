// SPDX-License-Identifier: Apache-2.0
// Prints every record of some files. readers.py builds it with the headers of two releases.
//     read_files FORMAT OPTION RULES FILE...
// FORMAT is lines, csv, json or access. OPTION is a log_format, or the comment sign of CSV. RULES
// is the number of a stream::job_rules, or empty for the default.
#include <extras/access_log.hpp>
#include <extras/csv.hpp>
#include <extras/simdjson/json_lines.hpp>
#include <extras/zlib/logs.hpp>

#include <cstddef>
#include <exception>
#include <iostream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace {

namespace extras = joinery::extras;
namespace stream = joinery::stream;

void print_text(std::string_view text) {
    std::string escaped = "\t";
    for (const char c : text) {
        const bool is_plain = static_cast<unsigned char>(c) >= ' ' && c != '\\';
        escaped += is_plain ? std::string(1, c) : '\\' + std::to_string(c) + ';';
    }
    std::cout << escaped;
}

/// A line has the file's number, the record's bookmark and verdict, and all else that a job sees.
void print(std::size_t file, const stream::message& record) {
    std::cout << file << '\t' << record.bookmark.end << '\t' << record.bookmark.file
              << (record.problem.empty() ? "\tok" : "\tbad");
    print_text(record.problem);
    print_text(record.bytes);
    std::cout << '\t' << static_cast<int>(record.notation.decimal);
    if (record.timestamp) std::cout << '\t' << record.timestamp->time_since_epoch().count();
    for (const auto& [name, value] : record.headers) {
        print_text(name);
        print_text(value);
    }
    std::cout << '\n';
}

// These are templates since earlier releases lack some fields.

template <class Point = stream::resume_point>
Point start_under(const std::string& rules) {
    Point point{};
    if constexpr (requires { point.rules; })
        if (!rules.empty()) point.rules = static_cast<decltype(point.rules)>(std::stoi(rules));
    return point;
}

template <class Options>
Options options_with(const std::string& option) {
    Options options;
    if constexpr (requires { options.log_format; }) options.log_format = option;
    if constexpr (requires { options.comment; }) options.comment = option[0];
    return options;
}

template <class Options>
Options complete() {
    Options options{.complete = true};
    if constexpr (requires { options.skips_unreadable; }) options.skips_unreadable = true;
    return options;
}

} // namespace

int main(int argc, char** argv) try {
    const std::vector<std::string> words(argv + 1, argv + argc);
    const std::string& format = words.at(0);
    const std::string& option = words.at(1);
    for (std::size_t file = 0; file + 3 < words.size(); ++file) {
        const auto print_all = [&](auto source) {
            source.resume(0, start_under(words[2]));
            while (!source.ended(0))
                if (const auto record = source.poll_message(0)) print(file, *record);
        };
        extras::logs lines({words[file + 3]}, complete<extras::logs_options>());
        if (format == "access")
            print_all(extras::access_log(std::move(lines),
                                         options_with<extras::access_log_options>(option)));
        else if (format == "csv")
            print_all(extras::csv(std::move(lines), options_with<extras::csv_options>(option)));
        else if (format == "json")
            print_all(extras::json_lines(std::move(lines)));
        else
            print_all(std::move(lines));
    }
} catch (const std::exception& wrong) {
    std::cerr << wrong.what() << '\n';
    return 1;
}
