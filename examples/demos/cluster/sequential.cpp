// SPDX-License-Identifier: Apache-2.0
// One pass over the directories, as README.md defines it: the answer that the cluster must equal.
// Usage: cluster_sequential OUTPUT_FILE PARTITIONS DIRECTORY...

#include "sequential_text.hpp"
#include "text.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <dirent.h>
#include <map>
#include <string>
#include <sys/stat.h>
#include <utility>
#include <vector>

namespace {

constexpr std::uint64_t window_size = 1000;

struct window {
    std::uint64_t words = 0;
    std::uint64_t lines = 0;
};

struct totals {
    std::map<std::string, std::uint64_t> words;
    std::map<std::uint64_t, window> windows; // by their first event time
    std::uint64_t word_count = 0;
    std::uint64_t lines = 0;
    std::uint64_t bytes = 0;
    std::uint64_t unreadable_files = 0;
    std::vector<std::string> no_text; // paths of files that count nothing
};

// All files by name, INDEX/PATH, and where they lie.
using file_list = std::map<std::string, std::string>;

void note_unreadable(totals& sum, const std::string& path, int reason) {
    std::fprintf(stderr, "Unreadable: %s: %s\n", cluster::told_path(path).c_str(),
                 std::strerror(reason));
    ++sum.unreadable_files;
}

std::size_t partition_of(const std::string& name, std::size_t partitions) {
    std::uint64_t hash = 0xcbf29ce484222325U;
    for (const char each : name) {
        hash ^= static_cast<unsigned char>(each);
        hash *= 0x100000001b3U;
    }
    return static_cast<std::size_t>((hash ^ (hash >> 32U)) % partitions);
}

// The counts of one file, character by character.
struct file_scan {
    std::map<std::string, std::uint64_t> words;
    std::vector<std::uint64_t> words_of_line;
    std::uint64_t in_line = 0;
    std::string word;           // the beginning of the run being read
    std::size_t run_length = 0; // all of it

    explicit file_scan(const std::string& text) {
        for (std::size_t at = 0; at < text.size();) {
            const std::size_t size = cluster::word_character_at(text, at);
            if (size != 0) {
                run_length += size;
                if (run_length <= cluster::longest_word) word.append(text, at, size);
            } else {
                finish_word();
                if (text[at] == '\n') finish_line();
            }
            at += std::max<std::size_t>(size, 1);
        }
        finish_word();
        if (!text.empty() && text.back() != '\n') finish_line();
    }
    void finish_word() {
        if (word.empty()) return;
        ++words[word];
        ++in_line;
        word.clear();
        run_length = 0;
    }
    void finish_line() {
        words_of_line.push_back(in_line);
        in_line = 0;
    }
};

// Result: 0, or why the file cannot be read to its end.
int read_all(const std::string& path, std::string& bytes) {
    std::FILE* file = std::fopen(path.c_str(), "rb");
    if (file == nullptr) return errno;
    std::array<char, 65536> buffer{};
    errno = 0;
    while (const std::size_t got = std::fread(buffer.data(), 1, buffer.size(), file)) {
        bytes.append(buffer.data(), got);
    }
    const int reason = std::ferror(file) == 0 ? 0 : errno == 0 ? EIO : errno;
    std::fclose(file);
    return reason;
}

// `time` is the event time of the file's first line, and then of the one after its last.
void count_file(totals& sum, const std::string& path, std::uint64_t& time) {
    std::string bytes;
    if (const int reason = read_all(path, bytes)) return note_unreadable(sum, path, reason);
    const auto text = cluster::text_of(std::move(bytes));
    if (!text) return sum.no_text.push_back(path);
    const file_scan scan(*text);
    for (const auto& [word, count] : scan.words) sum.words[word] += count;
    for (const std::uint64_t words : scan.words_of_line) {
        window& in = sum.windows[time++ / window_size * window_size];
        ++in.lines;
        in.words += words;
        sum.word_count += words;
    }
    sum.lines += scan.words_of_line.size();
    sum.bytes += text->size();
}

bool list_directory(file_list& files, const std::string& name, const std::string& path);

void list_entry(file_list& files, const std::string& name, const std::string& path) {
    struct stat itself{};
    struct stat target{};
    const bool exists = ::lstat(path.c_str(), &itself) == 0;
    if (exists && S_ISDIR(itself.st_mode)) {
        // One that cannot be listed stays in the list, and cannot be read as a file either.
        if (!list_directory(files, name, path)) files[name] = path;
        return;
    }
    target = itself;
    const bool leads_nowhere =
        !exists || (S_ISLNK(itself.st_mode) && ::stat(path.c_str(), &target) != 0);
    if (leads_nowhere || S_ISREG(target.st_mode)) files[name] = path;
}

bool list_directory(file_list& files, const std::string& name, const std::string& path) {
    DIR* directory = ::opendir(path.c_str());
    if (directory == nullptr) return false;
    while (const dirent* entry = ::readdir(directory)) {
        const std::string each = entry->d_name;
        if (each != "." && each != "..") list_entry(files, name + "/" + each, path + "/" + each);
    }
    ::closedir(directory);
    return true;
}

totals count_all(const file_list& files, std::size_t partitions) {
    totals sum;
    std::vector<std::uint64_t> times(partitions); // event time reached, by partition
    for (const auto& [name, path] : files) {
        count_file(sum, path, times[partition_of(name, partitions)]);
    }
    return sum;
}

// One line, however many there are.
void name_files(const char* what, std::vector<std::string> paths) {
    constexpr std::size_t named = 5;
    if (paths.empty()) return;
    // Those of hidden folders, such as .git, would hide the others.
    std::stable_partition(paths.begin(), paths.end(), [](const std::string& path) {
        return path.find("/.") == std::string::npos;
    });
    std::string list;
    for (std::size_t i = 0; i < std::min(named, paths.size()); ++i) {
        list += (i == 0 ? " " : ", ") + cluster::told_path(paths[i]);
    }
    if (paths.size() > named) list += " and " + std::to_string(paths.size() - named) + " more";
    std::fprintf(stderr, "%s:%s\n", what, list.c_str());
}

bool write_report(const totals& sum, const char* path) {
    std::FILE* out = std::fopen(path, "wb");
    if (out == nullptr) return false;
    const auto line = [&](const char* label, std::uint64_t value) {
        std::fprintf(out, "%s %llu\n", label, static_cast<unsigned long long>(value));
    };
    line("bytes", sum.bytes);
    line("lines", sum.lines);
    line("words", sum.word_count);
    line("distinct_words", sum.words.size());
    line("unreadable_files", sum.unreadable_files);
    for (const auto& [start, in] : sum.windows) {
        const std::string label = "window " + std::to_string(start);
        line((label + " words").c_str(), in.words);
        line((label + " lines").c_str(), in.lines);
    }
    for (const std::string& each : sum.no_text) {
        line(("no_text " + cluster::told_path(each)).c_str(), 1);
    }
    for (const auto& [word, count] : sum.words) line(("word " + word).c_str(), count);
    const bool written = std::ferror(out) == 0;
    return std::fclose(out) == 0 && written;
}

} // namespace

int main(int argc, char** argv) {
    const unsigned long partitions = argc < 4 ? 0 : std::strtoul(argv[2], nullptr, 10);
    if (partitions == 0) {
        std::fprintf(stderr, "usage: cluster_sequential OUTPUT_FILE PARTITIONS DIRECTORY...\n");
        return 2;
    }
    file_list files;
    for (int i = 3; i < argc; ++i) {
        struct stat itself{};
        if (::stat(argv[i], &itself) == 0 && S_ISREG(itself.st_mode)) {
            files[std::to_string(i - 3)] = argv[i];
        } else if (!list_directory(files, std::to_string(i - 3), argv[i])) {
            std::fprintf(stderr, "cluster_sequential: cannot list the directory %s: %s\n", argv[i],
                         std::strerror(errno));
            return 2;
        }
    }
    const totals sum = count_all(files, partitions);
    name_files("Left out, for not being UTF-8 text", sum.no_text);
    if (!write_report(sum, argv[1])) {
        std::fprintf(stderr, "cluster_sequential: cannot write %s: %s\n", argv[1],
                     std::strerror(errno));
        return 2;
    }
    return 0;
}
