// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../cluster/failure.hpp"

#include <chrono>
#include <cstdint>
#include <fstream>
#include <string>

namespace sharded {

// The file that check.cpp describes and judges. The launcher writes it, so no kill takes a line.
class history {
public:
    explicit history(const std::string& path) : path_(path), file_(path) {}

    // Milliseconds since the start.
    std::int64_t now() const {
        return (std::chrono::steady_clock::now() - start_) / std::chrono::milliseconds(1);
    }
    void add(const std::string& line) { file_ << now() << ' ' << line << '\n'; }
    // Returns the path.
    const std::string& flush() {
        if (!file_.flush()) throw cluster::system_failure("cannot write " + path_);
        return path_;
    }

private:
    std::string path_;
    std::ofstream file_;
    std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
};

} // namespace sharded
