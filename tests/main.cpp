// SPDX-License-Identifier: Apache-2.0
#define DOCTEST_CONFIG_IMPLEMENT
#include <doctest/doctest.h>

#include "skip.hpp"

#include <iostream>

#ifdef __linux__
#include <unistd.h>

namespace {
const ::pid_t runner = ::getpid();
}

// A forked child that calls std::exit gets no leak check, like one that returns to child.hpp.
// It may exit while a thread is starting, and LeakSanitizer then reports the attributes that the
// sanitizer itself has allocated for that thread, in pthread_getattr_np.
// NOLINTNEXTLINE(bugprone-reserved-identifier, readability-identifier-naming)
extern "C" int __lsan_is_turned_off() { return static_cast<int>(::getpid() != runner); }
#endif

int main(int argc, char** argv) {
    constexpr int skipped = 77; // CTest's SKIP_RETURN_CODE
    const int status = doctest::Context(argc, argv).run();
    for (const auto& each : joinery_test::missing)
        std::cout << "SKIPPED: it needs " << each << ", see scripts/setup\n";
    return status == 0 && !joinery_test::missing.empty() ? skipped : status;
}
