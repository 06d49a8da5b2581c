// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include "../checkout.hpp"
#include "../extras/support/scratch.hpp"

#include <filesystem>
#include <functional>
#include <set>

namespace compat {

inline std::filesystem::path copy_of(const std::filesystem::path& folder,
                                     const extras_test::scratch& place) {
    std::filesystem::copy(folder, place.path(), std::filesystem::copy_options::recursive);
    return place.path();
}

/// What one writer has stored with each release, and what it stores with today's headers.
class releases {
    using path = std::filesystem::path;

public:
    using check = std::function<void(const path&)>;

    /// `older` names the folders of stored/ that precede this writer.
    explicit releases(void (*write)(const path&), const std::set<path>& older = {}) {
        const path stored = joinery_test::checkout() / "tests/compat/stored";
        for (const auto& each : std::filesystem::directory_iterator(stored))
            if (!older.contains(each.path().filename())) folders_.insert(each.path());
        REQUIRE(!folders_.empty());
        write(today_.path());
        folders_.insert(today_.path());
    }

    void for_each(const check& f) const {
        for (const path& release : folders_) {
            INFO(release.string());
            f(release);
        }
    }
    /// Calls f with a copy of that subfolder of each release.
    void for_each_copy(const char* name, const check& f) const {
        for_each([&](const path& release) {
            const extras_test::scratch place;
            f(copy_of(release / name, place));
        });
    }

private:
    extras_test::scratch today_;
    std::set<path> folders_;
};

} // namespace compat
