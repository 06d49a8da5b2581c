// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../storage/detail/shared/folders.hpp"
#include "../../../storage/detail/shared/open_file.hpp"
#include "../../../storage/detail/shared/replace_file.hpp"
#include "../../../storage/posix_files.hpp"
#include "../system/arguments.hpp"
#include "../system/descriptors.hpp"

#include <algorithm>
#include <cstddef>
#include <exception>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <iterator>
#include <ostream>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>
#include <unistd.h>
#include <vector>

namespace joinery::extras::detail {

inline std::string tool_usage(std::string_view program) {
    const std::string name(program);
    return "Usage: " + name + R"( COMMAND FILE...

  show FILE            the values, one a line
  diff A B             what only A (-) and only B (+) shows; status 1 if the states differ
  why A [B]            who wrote each value, with stamp and dot; for two states, which lacks what
    [--key KEY]        only this key, field or path
    [--names FOLDER]   another replica's folder, to name its writes; may be repeated
  datagrams FILE       prints a pcap or pcapng capture, or one datagram; also takes --names
    [--secret FILE]    opens sealed datagrams, and checks greetings
    [--cluster LABEL]  for that check (default: joinery)
  merge OUT A B...     joins the states into OUT
  verify FILE...       whether each file can be read; status 1 if one cannot
  export FILE          the values as JSON
  import OUT JSON      a state of such JSON
  backup FOLDER OUT    all that a replica has stored, in one file; the replica may be running
    [--force]          even if the replica has not caught up, or has none of OUT's data
  restore BACKUP DIR   fills an empty folder, from which a replica starts under a new id
  rewind BACKUP OUT    the backup, with stamps and horizons in the future set back to now

A state is read from a file of wire::encode, a snapshot of an engine or a replica, a backup, a
checkpointer's head, or the folder of a replica or a worker.
In place of a file, - is the standard input or output.
)";
}

/// Throws for a URL, as --data takes them, and leaves out its password.
inline void expect_paths(std::span<const std::string> operands) {
    for (const std::string& each : operands)
        if (const auto scheme = each.find("://"); scheme < each.find('/'))
            throw std::runtime_error(redacted(each) + ": the tool takes only folders and files");
}

/// Removes each `--name VALUE` from the words, and returns the values.
inline std::vector<std::string> take_option(std::vector<std::string>& words,
                                            std::string_view name) {
    std::vector<std::string> values;
    for (auto at = words.begin(); words.end() - at >= 2;) {
        if (*at != name) {
            ++at;
            continue;
        }
        values.push_back(at[1]);
        at = words.erase(at, at + 2);
    }
    return values;
}

/// A file whole, or the standard input for `-`. Throws std::runtime_error.
inline std::string read_file(const std::string& path) {
    if (path == "-") return {std::istreambuf_iterator<char>(std::cin), {}};
    if (auto text = whole_file(path, std::string::npos)) return std::move(*text);
    std::error_code unknown;
    const bool is_folder = std::filesystem::is_directory(path, unknown);
    throw std::runtime_error("cannot read " + path +
                             (is_folder ? ": it is a folder, not a file" : ""));
}

/// The file has its old or its new bytes, whatever happens. Throws storage::store_failure.
inline void replace_file(const std::filesystem::path& path, std::span<const std::byte> bytes) {
    storage::posix_files files;
    // Of two runs at once, neither may rename what the other is still writing.
    storage::replace_file(files, path, "." + std::to_string(::getpid()) + ".joinery-new", {bytes});
    storage::sync_folder(files, path.has_parent_path() ? path.parent_path() : ".");
}

/// Prints for each path what read(its index) throws, or that it is whole. Returns the exit status.
template <class Read>
int verify_each(std::span<const std::string> paths, std::ostream& out, Read read) {
    int status = 0;
    for (std::size_t i = 0; i < paths.size(); ++i) {
        try {
            read(i);
            out << paths[i] << ": whole\n";
        } catch (const std::exception& wrong) {
            out << wrong.what() << '\n';
            status = 1;
        }
    }
    return status;
}

/// Takes the first value and the sign behind it off JSON that to_json() has written. A parser would
/// round counters above 64 bits.
inline std::string_view take_value(std::string_view& json) {
    std::size_t end = 0;
    for (int depth = 0; end < json.size(); ++end) {
        const char c = json[end];
        if (depth == 0 && (c == ',' || c == ':')) break;
        depth += c == '[' || c == '{' ? 1 : c == ']' || c == '}' ? -1 : 0;
        if (c == '"')
            while (json[++end] != '"') end += json[end] == '\\' ? 1U : 0U;
    }
    const auto first = json.substr(0, end);
    json.remove_prefix((std::min)(end + 1, json.size()));
    return first;
}
inline std::string_view inside(std::string_view json) { return json.substr(1, json.size() - 2); }

/// Calls f(path, value) for each value of a JSON text; the path names the members that it is in.
template <class F>
void for_each_value(const std::string& path, std::string_view json, const F& f) {
    if (json.front() == '{') {
        for (auto rest = inside(json); !rest.empty();) {
            std::string member = path.empty() ? path : path + ".";
            member += inside(take_value(rest));
            for_each_value(member, take_value(rest), f);
        }
    } else {
        for (auto rest = json.front() == '[' ? inside(json) : json; !rest.empty();)
            f(path, take_value(rest));
    }
}
/// Each value of a JSON text after the names of the members that it is in.
inline std::vector<std::string> lines_of(std::string_view json) {
    std::vector<std::string> lines;
    for_each_value("", json, [&](const std::string& path, std::string_view value) {
        lines.push_back(path + ": " + std::string(value));
    });
    return lines;
}

/// Whether there is a difference.
inline bool print_difference(std::vector<std::string> a, std::vector<std::string> b,
                             std::ostream& out) {
    std::sort(a.begin(), a.end());
    std::sort(b.begin(), b.end());
    std::vector<std::string> only;
    std::set_difference(a.begin(), a.end(), b.begin(), b.end(), std::back_inserter(only));
    for (const std::string& each : only) out << "- " << each << '\n';
    std::vector<std::string> added;
    std::set_difference(b.begin(), b.end(), a.begin(), a.end(), std::back_inserter(added));
    for (const std::string& each : added) out << "+ " << each << '\n';
    return !only.empty() || !added.empty();
}

} // namespace joinery::extras::detail
