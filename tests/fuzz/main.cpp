// SPDX-License-Identifier: Apache-2.0
// libFuzzer's entry points, for a program with several targets.
#include "target.hpp"

#include <iostream>
#include <map>

namespace {

std::map<std::string_view, fuzz::target::function>& enrolled_targets() {
    static std::map<std::string_view, fuzz::target::function> all;
    return all;
}

fuzz::target::function chosen_target = nullptr;

} // namespace

fuzz::target::target(std::string_view name, function run) { enrolled_targets()[name] = run; }

extern "C" int LLVMFuzzerInitialize(int*, char***) {
    const char* name = std::getenv("JOINERY_FUZZ_TARGET");
    if (name == nullptr || !enrolled_targets().contains(name)) {
        std::cerr << "Set JOINERY_FUZZ_TARGET to one of:";
        for (const auto& each : enrolled_targets()) std::cerr << ' ' << each.first;
        std::cerr << '\n';
        std::exit(2);
    }
    chosen_target = enrolled_targets().at(name);
    return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    chosen_target(data, size);
    return 0;
}
