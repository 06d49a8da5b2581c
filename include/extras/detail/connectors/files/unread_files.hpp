// SPDX-License-Identifier: Apache-2.0
#pragma once

// Which files an input that ends may leave out, and which would make its result incomplete.

#include "../../../../stream/source.hpp"
#include "../../system/text.hpp"

#include <filesystem>
#include <string>
#include <string_view>
#include <system_error>

namespace joinery::extras::detail {

/// Whether a file that was refused for this reason may have records, as an archive may.
inline bool may_hide_records(std::string_view refusal) {
    return !refusal.contains("binary data") && !refusal.contains("a PDF document");
}

/// The absolute path without symbolic links. The file need not exist, nor a link's target.
inline std::filesystem::path real_path(const std::filesystem::path& path) {
    std::error_code unknown;
    std::filesystem::path whole = std::filesystem::absolute(path, unknown);
    if (std::filesystem::is_symlink(whole, unknown))
        whole = whole.parent_path() / std::filesystem::read_symlink(whole, unknown);
    return std::filesystem::weakly_canonical(whole, unknown);
}

/// Whether a symbolic link leads to a file or folder outside this folder, or to a missing one.
inline bool leads_out_of(const std::filesystem::path& link, const std::filesystem::path& folder) {
    std::error_code unknown;
    if (std::filesystem::is_other(link, unknown)) return false; // such as /dev/null
    const std::filesystem::path inside = real_path(folder / ".") / "";
    return !(real_path(link) / "").native().starts_with(inside.native());
}

[[noreturn]] inline void refuse_unread(const std::string& path, const std::string& why) {
    throw stream::source_failure(printable("cannot read " + path + ": " + why +
                                           "; set skips_unreadable to go on without it"));
}

} // namespace joinery::extras::detail
