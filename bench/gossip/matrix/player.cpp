// SPDX-License-Identifier: Apache-2.0
// Plays one scene on releases that release.cpp has made shared objects of, and prints the result as
// JSON. matrix.py builds and runs it.
#include "../../../tests/gossip/support/matrix/player.hpp"

#include <dlfcn.h>

#include <exception>
#include <iostream>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace {

using namespace gossip_matrix;

release load(const char* path) {
    void* const library = dlopen(path, RTLD_NOW | RTLD_LOCAL);
    const void* const symbol = library ? dlsym(library, "joinery_release") : nullptr;
    if (!symbol) throw std::runtime_error(dlerror());
    return *static_cast<const release*>(symbol);
}

void print(const named_numbers& numbers) {
    const char* separator = "";
    std::cout << '{';
    for (const auto& [name, number] : numbers)
        std::cout << std::exchange(separator, ", ") << '"' << name << "\": " << number;
    std::cout << '}';
}

/// Pairs of milliseconds and a count.
void print(const histogram& samples) {
    const char* separator = "";
    std::cout << '[';
    for (const auto& [time, count] : samples.counts())
        std::cout << std::exchange(separator, ", ") << '[' << in_ms(time) << ", " << count << ']';
    std::cout << ']';
}

void print(const result& run) {
    std::cout << R"({"totals": )";
    print(run.totals);
    std::cout << R"(, "statistics": )";
    print(run.statistics);
    std::cout << R"(, "latencies": {)";
    const char* separator = "";
    for (const auto& [name, samples] : run.latencies) {
        std::cout << std::exchange(separator, ", ") << '"' << name << "\": ";
        print(samples);
    }
    std::cout << "}}\n";
}

} // namespace

int main(int argc, char** argv) try {
    if (argc < 3 || argc > 4) throw std::runtime_error("usage: player LINE RELEASE.so [OTHER.so]");
    std::vector<release> releases;
    for (int index = 2; index < argc; ++index) releases.push_back(load(argv[index]));
    print(play(argv[1], releases));
    return 0;
} catch (const bad_scene& error) {
    std::cerr << error.what() << '\n';
    return 2;
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
