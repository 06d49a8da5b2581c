// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../detail/stores/new_version.hpp"
#include "s3_client.hpp"

#include <string>

namespace joinery::extras::detail::s3 {

/// Which conditions a server enforces: some ignore these headers.
class probe {
public:
    /// Tries each on an object that is no key, unless that is done.
    storage::status run(client& bucket, const std::string& prefix, deadline& end) {
        using storage::outcome;
        storage::status result{outcome::ok};
        if (is_done_) return result;
        const std::string name = prefix + "!probe-" + std::to_string(new_version().token);
        reply got;
        const auto refuses = [&](const char* method, const std::string& condition) {
            if (!result.ok()) return false;
            got = bucket.send({{method, name, condition, "1", "", true}}, end).front();
            got.is_in_doubt = false;
            if (got.status == 501) return false;
            const storage::status said = status_of(got, true);
            if (!said.ok() && said.outcome != outcome::conflict)
                result = {outcome::unavailable, said.reason};
            return said.outcome == outcome::conflict;
        };
        const std::string wrong = "If-Match: \"" + std::string(32, '0') + '"',
                          create = "If-None-Match: *";
        checks_missing_ = refuses("PUT", wrong);
        if (!checks_missing_) refuses("DELETE", "");
        checks_erase_ = refuses("DELETE", wrong); // or two could erase one version
        if (refuses("PUT", create) && !got.is_repeated)
            result = {outcome::unavailable, "s3: the server refuses to create an object"};
        checks_create_ = refuses("PUT", create);
        checks_replace_ = refuses("PUT", wrong);
        checks_erase_ = refuses("DELETE", wrong) && checks_erase_;
        bucket.send({{.method = "DELETE", .name = name, .may_repeat = result.ok()}}, end);
        is_done_ = result.ok();
        return result;
    }

    /// Throws storage::store_error unless the server enforces what this write expects.
    void require(const storage::write& each) const {
        need(checks_create_, "If-None-Match on PUT");
        if (each.expect == storage::absent) return;
        need(checks_replace_, "If-Match on PUT");
        need(checks_missing_, "If-Match on PUT for a missing object");
        if (each.action == storage::action::erase) need(checks_erase_, "If-Match on DELETE");
    }

private:
    static void need(bool is_enforced, const char* condition) {
        if (!is_enforced)
            throw storage::store_error(storage::store_error::cause::unsupported,
                                       std::string("s3: the server does not enforce ") + condition);
    }

    bool is_done_ = false;
    bool checks_create_ = false, checks_replace_ = false;
    bool checks_missing_ = false, checks_erase_ = false;
};

} // namespace joinery::extras::detail::s3
