// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../detail/system/text.hpp"
#include "s3_client.hpp"
#include "s3_format.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::extras::detail::s3 {

/// The names of a store's objects. They begin with the prefix as it is, unless the bucket has
/// objects under its escaped spelling, as stores of 0.3 have.
class names {
public:
    explicit names(const std::string& prefix)
        : prefix_(prefix), escaped_(spelled(prefix)), root_(is_path(prefix) ? prefix : escaped_) {}

    /// Finds out which spelling the bucket has. The other functions need one `ok` of this.
    storage::status settle(client& bucket, bool will_write, deadline& end) {
        if (!is_settled_ && root_ != escaped_)
            if (auto chosen = choose(bucket, end); !chosen.ok())
                return {storage::outcome::unavailable, chosen.reason};
        is_settled_ = true;
        if (!will_write || !needs_mark_) return {storage::outcome::ok};
        // Without it, a store that opens after the last key was erased would choose otherwise.
        const request mark{.method = "PUT", .name = root_ + "!in-use", .may_repeat = true};
        const storage::status made = status_of(bucket.send({mark}, end).front(), true);
        needs_mark_ = !made.ok();
        return made.ok() ? made : storage::status{storage::outcome::unavailable, made.reason};
    }

    /// What begins the names of the keys that begin so.
    std::string under(std::string_view begin) const {
        return root_ + spelled(prefix_ + std::string(begin)).substr(escaped_.size());
    }
    std::string of(std::string_view key) const { return under(key) + '!'; }
    std::optional<std::string> key_of(const std::string& name) const {
        if (!name.starts_with(root_)) return std::nullopt;
        const auto whole = key_of_name(escaped_ + name.substr(root_.size()));
        if (!whole || whole->size() <= prefix_.size()) return std::nullopt;
        return whole->substr(prefix_.size());
    }

private:
    /// Whether URLs, listings and servers that keep names as paths leave it as it is.
    static bool is_path(const std::string& prefix) {
        for (const char* special : {"/./", "/../", "/.uploads/", ".versions/", "\\"})
            if (('/' + prefix + '/').find(special) != std::string::npos) return false;
        return ('/' + prefix).find("//") == std::string::npos && printable(prefix) == prefix;
    }
    storage::status choose(client& bucket, deadline& end) {
        const std::vector<reply> got =
            bucket.send({list_request(escaped_, "", 256), list_request(prefix_, "", 256)}, end);
        listing pages[2];
        for (const std::size_t i : {0U, 1U}) {
            if (got[i].code() == "AccessDenied" && got[1 - i].code() != "AccessDenied")
                continue; // a policy names only the other spelling
            if (auto listed = status_of(got[i], false); !listed.ok()) return listed;
            pages[i] = listing_in(got[i]);
        }
        const bool has_escaped = !pages[0].names.empty() || !pages[0].next.empty();
        const auto is_key = [&](const std::string& name) { return key_of(name).has_value(); };
        if (has_escaped && std::ranges::any_of(pages[1].names, is_key))
            throw storage::store_error(storage::store_error::cause::corrupt,
                                       "s3: there are objects under both " + prefix_ + " and " +
                                           escaped_ + ": see docs/extras/s3.md");
        needs_mark_ = has_escaped || got[1].status != 200;
        if (needs_mark_) root_ = escaped_;
        return {storage::outcome::ok};
    }

    std::string prefix_, escaped_;
    std::string root_; ///< one of the two
    bool is_settled_ = false, needs_mark_ = false;
};

} // namespace joinery::extras::detail::s3
