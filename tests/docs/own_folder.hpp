// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../extras/support/scratch.hpp"

#include <doctest/doctest.h>

#include <filesystem>
#include <string_view>

namespace docs_test {

/// The least surroundings of an example: it runs in a folder of its own.
class own_folder {
public:
    own_folder() { std::filesystem::current_path(folder_.path()); }
    own_folder(const own_folder&) = delete;
    own_folder& operator=(const own_folder&) = delete;
    ~own_folder() { std::filesystem::current_path(before_); }

protected:
    const std::filesystem::path& folder() const { return folder_.path(); }
    /// Whether the running example stands under this heading.
    static bool is(std::string_view heading) {
        return heading == doctest::getContextOptions()->currentTest->m_name;
    }

    bool can_run = true; ///< false if the example's server is missing

private:
    std::filesystem::path before_ = std::filesystem::current_path();
    extras_test::scratch folder_;
};

} // namespace docs_test
