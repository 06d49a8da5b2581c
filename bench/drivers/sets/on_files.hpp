// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../joinery/meters.hpp"
#include "connection.hpp"

#include <storage/file_backend.hpp>

#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

// The workloads whose sets are on real files.
namespace joinery::bench::driver::sets {

class temporary_folder {
public:
    temporary_folder() { require(mkdtemp(path_.data()) != nullptr, "no temporary folder"); }
    temporary_folder(const temporary_folder&) = delete;
    temporary_folder& operator=(const temporary_folder&) = delete;
    ~temporary_folder() { std::filesystem::remove_all(path_); }

    /// Writes the notes in memory and copies their records, which saves the syncs.
    void fill(std::size_t count, std::size_t letters) const {
        machine writer;
        write_notes(*writer.set, count, letters);
        writer.set.reset();
        for (const auto& [name, content] : writer.folder.records)
            std::ofstream(path_ + '/' + name, std::ios::binary)
                .write(reinterpret_cast<const char*>(content.data()), std::ssize(content));
    }
    note_set open() const { return {storage::file_backend{path_}, next_seed()}; }

private:
    std::string path_ = std::filesystem::temp_directory_path() / "joinery-set-XXXXXX";
};

inline double open_files() {
    const std::filesystem::directory_iterator descriptors("/proc/self/fd");
    return static_cast<double>(std::ranges::distance(descriptors));
}

inline double wall_ns(const auto& work) {
    const auto start = std::chrono::steady_clock::now();
    work();
    return std::chrono::duration<double, std::nano>(std::chrono::steady_clock::now() - start)
        .count();
}

inline void memory(const arguments& given, figures& measured) {
    constexpr std::size_t busy = 100;
    const std::size_t count = number_at(given, 1);
    const temporary_folder folder;
    folder.fill(count, number_at(given, 2));
    const double files_before = open_files(), heap_before = heap_bytes();
    const auto add_heap = [&](const std::string& name) {
        measured.add(name, (heap_bytes() - heap_before) / (1U << 20U));
    };

    note_set set = folder.open();
    add_heap("idle");
    for (std::size_t key = 0; key < 5 * busy; ++key)
        type(*set.open(name_of(key % busy * (count / busy))), "x");
    add_heap("busy");
    for (std::size_t document = 0; document < count; ++document) set.open(name_of(document));
    add_heap("full");
    measured.add("files", open_files() - files_before);
}

/// The wall time of a first download, and of a keystroke until another device has it.
inline void on_files(const arguments& given, figures& measured) {
    constexpr std::size_t keys = 200;
    const std::size_t count = number_at(given, 1);
    const temporary_folder servers_folder, writers_folder, readers_folder;
    servers_folder.fill(count, 200);
    note_set server = servers_folder.open();
    note_set writer = writers_folder.open(), reader = readers_folder.open();

    connection readers_link(reader, server);
    measured.add("download", wall_ns([&] { readers_link.run(); }));
    require_equal(reader, server, count);

    const std::string name = name_of(0);
    connection writers_link(writer, server,
                            {.user = "anna", .rights = {{name, gossip::right::write}}});
    writers_link.run();
    const auto keystroke = [&] {
        type(*writer.open(name), "x");
        writers_link.run();
        readers_link.run();
    };
    for (std::size_t key = 0; key < keys; ++key) measured.add("keystroke", wall_ns(keystroke));
    require(reader.open(name)->state() == writer.open(name)->state(), "a keystroke is missing");
}

} // namespace joinery::bench::driver::sets
