// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../joinery/figures.hpp"
#include "connection.hpp"

#include <cstddef>
#include <cstdio>
#include <filesystem>
#include <format>
#include <span>
#include <string>

// A child process writes the folders that a workload begins with, so Callgrind does not slow that.
namespace joinery::bench::driver::sets {

/// A device has written the notes and uploaded them.
struct synced_folders {
    memory_folder device, server;
};

inline void print_size(std::size_t size) { std::fwrite(&size, sizeof size, 1, stdout); }
inline void print_sized(const auto& content) {
    print_size(content.size());
    std::fwrite(content.data(), 1, content.size(), stdout);
}

inline std::size_t read_size(std::FILE* from) {
    std::size_t size = 0;
    require(std::fread(&size, sizeof size, 1, from) == 1, "the child has failed");
    return size;
}
template <class Content>
Content read_sized(std::FILE* from) {
    Content content(read_size(from), {});
    require(std::fread(content.data(), 1, content.size(), from) == content.size(),
            "the child has failed");
    return content;
}

/// The child's workload.
inline void print_folders(const arguments& given, figures&) {
    last_seed = 1'000'000; // beyond those of the parent
    machine device, server;
    write_notes(*device.set, number_at(given, 1), number_at(given, 2));
    connection(*device.set, *server.set).run();
    for (machine* each : {&device, &server}) {
        each->set.reset();
        print_size(each->folder.records.size());
        for (const auto& [name, content] : each->folder.records) {
            print_sized(name);
            print_sized(content);
        }
    }
}

inline synced_folders folders_with(std::size_t count, std::size_t letters) {
    const std::string program = std::filesystem::read_symlink("/proc/self/exe");
    const std::string command = std::format("'{}' folders {} {}", program, count, letters);
    std::FILE* const child = popen(command.c_str(), "r");
    require(child != nullptr, "the child has not started");
    synced_folders both;
    for (memory_folder* each : {&both.device, &both.server}) {
        for (std::size_t left = read_size(child); left > 0; --left) {
            const auto name = read_sized<std::string>(child);
            each->records[name] = read_sized<bytes>(child);
        }
    }
    pclose(child);
    return both;
}

} // namespace joinery::bench::driver::sets
