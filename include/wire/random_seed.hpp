// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cerrno>
#include <cstdint>
#include <system_error>

#if defined(_WIN32) || defined(__ANDROID__) // Android has getentropy only from level 28
#include <random>
#elif defined(__GLIBC__) || defined(__APPLE__) // this header has fewer global names than unistd.h
#include <sys/random.h>
#else
#include <unistd.h>
#endif

namespace joinery::wire {

/// 64 random bits from the operating system. All of Joinery's ids and keys come from here, unless
/// the program supplies them. Throws std::system_error if the system has none.
///
/// Prefer it to std::random_device, which libstdc++ implements with the instruction RDSEED. That
/// returns zeros on some processors (CVE-2025-62626).
inline std::uint64_t random_seed() {
#if defined(_WIN32) || defined(__ANDROID__)
#ifdef __GLIBCXX__
    std::random_device device("rand_s");
#else
    std::random_device device;
#endif
    return std::uint64_t{device()} << 32U | device();
#else
    std::uint64_t drawn = 0;
    if (::getentropy(&drawn, sizeof drawn) != 0)
        throw std::system_error(errno, std::generic_category(), "the system has no random bytes");
    return drawn;
#endif
}

} // namespace joinery::wire
