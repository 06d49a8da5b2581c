// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../extras/scratch.hpp"

#include <filesystem>

namespace docs_test {

/// An example runs in a folder of its own.
class own_folder {
public:
    own_folder() { std::filesystem::current_path(folder_.path()); }
    own_folder(const own_folder&) = delete;
    own_folder& operator=(const own_folder&) = delete;
    ~own_folder() { std::filesystem::current_path(before_); }

private:
    std::filesystem::path before_ = std::filesystem::current_path();
    extras_test::scratch folder_;
};

} // namespace docs_test
