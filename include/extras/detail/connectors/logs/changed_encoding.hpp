// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/live_source.hpp"
#include "../../system/text.hpp"
#include "log_catalog.hpp"
#include "log_search.hpp"

#include <algorithm>

namespace joinery::extras::detail {

/// Bookmarks are of the decoded text, so a file that was read beyond ASCII before the source got an
/// `encoding` looks new. Throws input_changed for such a file. Returns false if a file has changed
/// meanwhile. Precondition: the partition has read nothing since it was resumed.
inline bool check_encoding(log_catalog& catalog) try {
    const auto is_missing = [](const auto& each) {
        return each.second.note.end > 0 && each.second.copies.empty();
    };
    if (!catalog.opener().converts() || std::ranges::none_of(catalog.logs(), is_missing))
        return true;
    const log_opener plain = catalog.opener().without_encoding();
    for (const auto& [key, file] : catalog.files()) {
        if (file.id == 0 || catalog.log(file.id).note.end > 0) continue;
        log_copy raw = copy_of({file.path, key, file.stamp, file.name_hash});
        raw.name_hash = file.name_hash;
        read_head(plain, raw);
        const known_log* read = bookmark_in(plain, raw, catalog.logs());
        if (read != nullptr && read->copies.empty())
            throw stream::input_changed(printable(
                file.path + " was read as UTF-8, and would count again with the option .encoding; "
                            "remove the option until that file is gone, or start a new job"));
    }
    return true;
} catch (const file_replaced&) {
    return false;
}

} // namespace joinery::extras::detail
