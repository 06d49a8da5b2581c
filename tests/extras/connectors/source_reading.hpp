// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stream/source.hpp>

#include <chrono>
#include <cstdint>
#include <limits>
#include <ostream>
#include <string>
#include <thread>

namespace extras_test {

// Equals every text that has these words, so that a check that fails shows the text.
struct containing {
    std::string words;

    friend bool operator==(const std::string& text, const containing& wanted) {
        return text.find(wanted.words) != std::string::npos;
    }
    friend std::ostream& operator<<(std::ostream& out, const containing& wanted) {
        return out << "..." << wanted.words << "...";
    }
};

// What partition 0 gives up to the offset `end`, or to its end: "0 1 lost[2,5) 5 end".
template <class Source>
std::string reading(Source& from, std::uint64_t end = std::numeric_limits<std::uint64_t>::max(),
                    std::chrono::milliseconds patience = std::chrono::seconds(60)) {
    std::string all;
    const auto add = [&](const std::string& one) { all += (all.empty() ? "" : " ") + one; };
    const auto until = std::chrono::steady_clock::now() + patience;
    for (std::uint64_t next = 0; next < end && std::chrono::steady_clock::now() < until;) {
        try {
            if (const auto found = from.poll(0)) {
                add(std::to_string(found->offset));
                next = found->offset + 1;
            } else if (from.ended(0)) {
                add("end");
                break;
            } else {
                std::this_thread::sleep_for(std::chrono::milliseconds(2));
            }
        } catch (const joinery::stream::records_lost& gone) {
            add("lost[" + std::to_string(gone.first()) + "," + std::to_string(gone.end()) + ")");
            next = gone.end();
        }
    }
    return all;
}

// Polls partition 0 until it has a warning with these words, and returns that; else all that came.
template <class Source>
std::string warning(Source& from, const std::string& words) {
    std::string others;
    const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    if constexpr (requires { from.poll_warning(0U); }) {
        while (std::chrono::steady_clock::now() < until) {
            while (const auto text = from.poll_warning(0)) {
                if (text->find(words) != std::string::npos) return *text;
                others += *text + '\n';
            }
            from.poll(0);
            std::this_thread::sleep_for(std::chrono::milliseconds(2));
        }
    }
    return others;
}

} // namespace extras_test
