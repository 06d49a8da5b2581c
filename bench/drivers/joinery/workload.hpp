// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "figures.hpp"

#include <map>
#include <stdexcept>
#include <string>
#include <vector>

namespace joinery::bench::driver {

/// The words of the command line, from the workload's name on.
using arguments = std::vector<std::string>;
using workload = void (*)(const arguments&, figures&);

inline std::map<std::string, workload>& workloads() {
    static std::map<std::string, workload> by_name;
    return by_name;
}

/// Each source file registers its own workloads, so a build can leave out any but main.cpp.
struct registration {
    registration(const std::string& name, workload run) { workloads()[name] = run; }
};

inline void require(bool holds, const char* otherwise) {
    if (!holds) throw std::runtime_error(otherwise);
}

} // namespace joinery::bench::driver
