// SPDX-License-Identifier: Apache-2.0
// The reference answer, from one pass over access logs. It includes no header of the library.
//
//     live_sequential SECONDS EXCEPT PATTERN...
//
// For each window of SECONDS it prints "START STATUS requests N" and "START STATUS bytes N",
// without the requests in the file EXCEPT. Before these: "lines P N" for each pattern.

#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <glob.h>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <zlib.h>

namespace {

struct tally {
    long long lines = 0;
    std::map<std::string, long long> counts;

    void add(const tally& other, int sign) {
        lines += sign * other.lines;
        for (const auto& [label, count] : other.counts) counts[label] += sign * count;
    }
};

// ... [10/Oct/2025:13:55:36 -0700] "GET / HTTP/1.1" 200 2326 ...
void count_request(const std::string& line, long long window, tally& into) {
    const std::size_t open = line.find(" [");
    if (open == std::string::npos) return;
    std::tm parts{};
    const char* at = ::strptime(line.c_str() + open, " [%d/%b/%Y:%H:%M:%S %z] \"", &parts);
    if (at == nullptr) return;
    const long long zone = parts.tm_gmtoff;
    const long long second = ::timegm(&parts) - zone;
    for (; *at != '\0' && *at != '"'; ++at)
        if (at[0] == '\\' && at[1] != '\0') ++at;
    char status[4];
    char bytes[19];
    if (std::sscanf(at, "\" %3[0-9] %18[-0-9]", status, bytes) != 2) return;
    const std::string label = std::to_string(second - second % window) + " " + status;
    into.counts[label + " requests"] += 1;
    into.counts[label + " bytes"] += std::atoll(bytes);
}

// Returns the first line too. A file that may still grow, and is not compressed, counts up to its
// last line end.
std::pair<std::string, tally> read_file(const char* path, long long window, bool may_grow) {
    ::gzFile in = ::gzopen(path, "rb");
    if (in == nullptr) {
        std::perror(path);
        std::exit(2);
    }
    std::string first;
    tally found;
    std::string line;
    for (int each = 0; each != -1;) {
        each = gzgetc(in);
        if (each == -1 && may_grow && ::gzdirect(in) != 0) break;
        if (each != '\n' && each != '\r' && each != -1) {
            line += static_cast<char>(each);
        } else if (!line.empty()) {
            if (found.lines++ == 0) first = line;
            count_request(line, window, found);
            line.clear();
        }
    }
    ::gzclose(in);
    return {first, found};
}

// Files that begin with the same line are copies of one log; the longest counts.
tally read_pattern(const char* pattern, long long window) {
    std::map<std::string, tally> files;
    ::glob_t paths{};
    ::glob(pattern, 0, nullptr, &paths);
    std::multimap<std::filesystem::file_time_type, const char*> by_age;
    for (const char* each : std::span(paths.gl_pathv, paths.gl_pathc))
        if (std::filesystem::is_regular_file(each))
            by_age.emplace(std::filesystem::last_write_time(each), each);
    for (const auto& [time, path] : by_age) {
        auto [first, found] = read_file(path, window, time == by_age.rbegin()->first);
        if (found.lines > files[first].lines) files[first] = std::move(found);
    }
    ::globfree(&paths);
    tally all;
    for (const auto& each : files) all.add(each.second, 1);
    return all;
}

} // namespace

int main(int argc, char** argv) {
    const long long window = argc > 3 ? std::atoll(argv[1]) : 0;
    if (window <= 0) {
        std::fputs("usage: live_sequential SECONDS EXCEPT PATTERN...\n", stderr);
        return 2;
    }
    tally all;
    for (int i = 3; i < argc; ++i) {
        const tally found = read_pattern(argv[i], window);
        std::printf("lines %d %lld\n", i - 3, found.lines);
        all.add(found, 1);
    }
    all.add(read_file(argv[2], window, false).second, -1);
    for (const auto& [label, count] : all.counts)
        if (count != 0) std::printf("%s %lld\n", label.c_str(), count);
}
