// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../detail/stores/new_version.hpp"
#include "s3_client.hpp"

#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras::detail::s3 {

/// Finds out which conditions a server enforces, and how it wants an ETag spelled. Some servers
/// ignore these headers, and Ceph 16 refuses an ETag in quotes.
class probe {
public:
    /// Tries each condition on an object that is no key, unless that is done.
    storage::status run(client& bucket, const std::string& prefix, deadline& end) {
        if (is_done_) return {storage::outcome::ok};
        for (const bool is_bare : {false, true}) {
            is_bare_ = is_bare;
            trial object{bucket, prefix + "!probe-" + std::to_string(new_version().token), end};
            try_conditions(object);
            if (!object.result.ok()) return object.result;
            if (takes_right_etag_) break;
        }
        is_done_ = true;
        return {storage::outcome::ok};
    }

    /// The header that expects this ETag.
    std::string if_match(std::string etag) const {
        if (is_bare_) std::erase(etag, '"');
        return "If-Match: " + etag;
    }

    /// Throws storage::store_error unless the server enforces what this write expects.
    void require(const storage::write& each) const {
        need(checks_create_, "does not enforce If-None-Match on PUT");
        if (each.expect == storage::absent) return;
        need(takes_right_etag_, "refuses If-Match with the right ETag");
        need(checks_replace_, "does not enforce If-Match on PUT");
        need(checks_missing_, "does not enforce If-Match on PUT for a missing object");
        if (each.action == storage::action::erase)
            need(checks_erase_, "does not enforce If-Match on DELETE");
    }

private:
    /// The requests for one object. None follows a failure, and each has the whole timeout.
    struct trial {
        client& bucket;
        std::string name;
        deadline& end;
        storage::status result{storage::outcome::ok};
        reply last = {};

        bool refuses(std::string_view method, const std::string& condition) {
            using storage::outcome;
            if (!result.ok()) return false;
            const char* body = method == "GET" ? "" : "1";
            last = bucket.send({{method, name, condition, body, "", true}}, end).front();
            last.is_in_doubt = false;
            if (last.status == 501) return false;
            const storage::status status = status_of(last, true);
            if (status.ok() || status.outcome == outcome::conflict)
                end = bucket.restart_timeout();
            else
                fail(status.reason);
            return status.outcome == outcome::conflict;
        }
        void fail(std::string reason) {
            result = {storage::outcome::unavailable, std::move(reason)};
        }
        void erase() {
            bucket.send({{.method = "DELETE", .name = name, .may_repeat = result.ok()}}, end);
            if (result.ok()) end = bucket.restart_timeout();
        }
    };

    void try_conditions(trial& object) {
        const std::string wrong = if_match('"' + std::string(32, '0') + '"');
        const std::string create = "If-None-Match: *";
        checks_missing_ = object.refuses("PUT", wrong);
        if (!checks_missing_) object.refuses("DELETE", "");
        checks_erase_ = object.refuses("DELETE", wrong); // or two could erase one version

        if (object.refuses("PUT", create)) {
            if (!object.last.is_repeated) object.fail("s3: the server refuses to create an object");
            object.refuses("GET", ""); // the reply with the ETag was lost
        }
        const std::string etag = object.last.etag;
        takes_right_etag_ = etag.empty() || !object.refuses("PUT", if_match(etag));
        if (!takes_right_etag_ && object.last.is_repeated)
            object.fail("s3: a reply to the probe was lost"); // that write may have had a new ETag

        checks_create_ = object.refuses("PUT", create);
        checks_replace_ = object.refuses("PUT", wrong);
        checks_erase_ = object.refuses("DELETE", wrong) && checks_erase_;
        object.erase();
    }
    static void need(bool holds, const char* fault) {
        if (!holds)
            throw storage::store_error(storage::store_error::cause::unsupported,
                                       std::string("s3: the server ") + fault);
    }

    bool is_done_ = false;
    bool is_bare_ = false; ///< ETags are sent without their quotes
    bool takes_right_etag_ = false;
    bool checks_create_ = false, checks_replace_ = false;
    bool checks_missing_ = false, checks_erase_ = false;
};

} // namespace joinery::extras::detail::s3
