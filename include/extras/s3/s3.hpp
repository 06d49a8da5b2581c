// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../storage/key_value.hpp"
#include "../detail/stores/new_version.hpp"
#include "detail/s3_client.hpp"
#include "detail/s3_names.hpp"
#include "detail/s3_probe.hpp"
#include "s3_options.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras {

/// A storage::key_value in a bucket of S3: one object for each key, and one key in each batch.
/// A timeout counts silence: it begins again whenever 32 KiB have moved.
///
/// Invariant  no condition is sent to a server that has not shown that it enforces it.
/// Cost       one request for each key. A write that expects a version which this object has not
///            just read or written reads first. A scan lists a page and then reads its keys.
class s3 final : public storage::key_value {
public:
    /// `url` is the bucket's: https://host/bucket or https://bucket.host. Does not connect. Throws
    /// std::invalid_argument.
    explicit s3(std::string url, s3_options with = {})
        : client_(std::move(url), std::move(with)), names_(client_.prefix()) {}

    storage::capabilities capabilities() const override {
        // A name has at most 1,024 bytes, and a byte is spelled with up to three.
        return {.max_key = 330 - client_.prefix().size(),
                .max_value = detail::s3::max_value,
                .keeps_acknowledged = true};
    }

private:
    using deadline = detail::s3::deadline;
    using request = detail::s3::request;
    using reply = detail::s3::reply;
    using outcome = storage::outcome;
    using action = storage::action;
    using cause = storage::store_error::cause;
    struct tag {
        storage::version version = {};
        std::string etag = {};
    };

    std::vector<storage::get_result> do_get(std::span<const std::string> keys,
                                            const storage::read_options& how) override {
        deadline end = client_.begin(how.timeout);
        if (const auto ready = names_.settle(client_, false, end); !ready.ok())
            return {keys.size(), storage::get_result{ready}};
        return read(keys, end);
    }

    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds timeout) override {
        deadline end = client_.begin(timeout);
        if (const auto ready = names_.settle(client_, true, end); !ready.ok())
            return {batches.size(), storage::apply_result{ready}};
        std::vector<storage::apply_result> results(batches.size());
        const std::vector<std::string> conditions = prepare(batches, results, end);
        std::vector<request> requests;
        std::vector<std::size_t> places;
        for (std::size_t i = 0; i < batches.size(); ++i) {
            const storage::write& each = batches[i].front();
            if (!results[i].ok() || only_reads(each)) continue;
            places.push_back(i);
            requests.push_back({each.action == action::put ? "PUT" : "DELETE", names_.of(each.key),
                                conditions[i]});
            // An ETag never comes back, so a write that expects one applies at most once.
            requests.back().may_repeat = each.may_repeat || conditions[i].starts_with("If-Match");
            results[i].version = detail::new_version();
            if (each.action == action::put)
                requests.back().body = detail::s3::object_of(results[i].version, each.value);
        }
        const std::vector<reply> replies = client_.send(requests, end);
        for (std::size_t n = 0; n < replies.size(); ++n) {
            storage::apply_result& result = results[places[n]];
            result = {conclude(batches[places[n]].front(), result.version, replies[n], end),
                      result.version};
        }
        return results;
    }
    storage::status conclude(const storage::write& each, storage::version its, const reply& got,
                             deadline& end) {
        tags_.erase(each.key);
        storage::status result = detail::s3::status_of(got, true);
        if (each.action == action::erase)
            return !each.expect && got.code() == "NoSuchKey" ? storage::status{outcome::ok}
                                                             : result;
        if (result.ok()) remember(each.key, {its, got.etag});
        if (got.status != 412 || !got.is_repeated) return result;
        try { // an earlier attempt may be what has changed the object
            const auto seen = result_of(each.key, client_.send({head_of(each.key)}, end).front());
            if (seen.ok()) return seen.version == its ? storage::status{outcome::ok} : result;
        } catch (const storage::store_error&) { // to throw would say that nothing was written
        }
        return {outcome::unknown, result.reason};
    }

    storage::scan_result do_scan(std::string_view prefix, std::string_view cursor,
                                 std::size_t limit, const storage::read_options& how) override {
        deadline end = client_.begin(how.timeout);
        if (const auto ready = names_.settle(client_, false, end); !ready.ok()) return {ready};
        return read_page(prefix, cursor, limit, end);
    }
    storage::scan_result read_page(std::string_view prefix, std::string_view cursor,
                                   std::size_t limit, deadline& end) {
        const request list = detail::s3::list_request(names_.under(prefix), cursor, limit);
        const reply got = client_.send({list}, end).front();
        if (const auto listed = detail::s3::status_of(got, false); !listed.ok())
            return {{outcome::unavailable, listed.reason}};
        const detail::s3::listing page = detail::s3::listing_in(got, cursor);
        if (page.fitting < (std::min)(page.names.size(), limit))
            return read_page(prefix, cursor, page.fitting, end);
        std::vector<std::string> keys;
        for (const std::string& name : page.names)
            if (const auto key = names_.key_of(name); key && key->starts_with(prefix))
                keys.push_back(*key);
        storage::scan_result result;
        result.outcome = outcome::ok;
        result.cursor = page.next;
        std::vector<storage::get_result> found = read(keys, end);
        for (std::size_t i = 0; i < keys.size(); ++i) {
            storage::get_result& each = found[i];
            if (!each.ok()) return {{outcome::unavailable, each.reason}};
            if (each.value)
                result.entries.push_back(
                    {std::move(keys[i]), std::move(*each.value), each.version});
        }
        return result;
    }

    request head_of(const std::string& key) const {
        return {"GET", names_.of(key), "Range: bytes=0-11"};
    }
    static bool only_reads(const storage::write& each) {
        return each.action == action::check ||
               (each.action == action::erase && each.expect == storage::absent);
    }
    void remember(const std::string& key, tag seen) {
        if (tags_.size() >= 4096) tags_.clear();
        if (!seen.etag.empty() && seen.etag.size() <= 256) tags_[key] = std::move(seen);
    }

    std::vector<storage::get_result> read(std::span<const std::string> keys, deadline& end) {
        std::vector<request> requests;
        for (const std::string& each : keys) requests.push_back({"GET", names_.of(each)});
        std::vector<reply> replies = client_.send(requests, end);
        std::vector<storage::get_result> results;
        for (std::size_t i = 0; i < keys.size(); ++i)
            results.push_back(result_of(keys[i], replies[i]));
        return results;
    }
    storage::get_result result_of(const std::string& key, reply& got) {
        const storage::status status = detail::s3::status_of(got, false);
        if (status.outcome == outcome::conflict) return {{outcome::ok}};
        if (!status.ok()) return {status};
        const storage::version version = detail::s3::version_of(got.body);
        if (version.token == 0)
            throw storage::store_error(cause::corrupt,
                                       "s3: " + names_.of(key) + " was not written by Joinery");
        if (got.etag.empty())
            throw storage::store_error(cause::unsupported, "s3: the server sends no ETag");
        remember(key, {version, got.etag});
        return {status, std::move(got.body.erase(0, detail::s3::head_size)), version};
    }

    /// The header that makes each write conditional. Results stay `ok` where it may be sent.
    std::vector<std::string> prepare(std::span<const storage::batch> batches,
                                     std::vector<storage::apply_result>& results, deadline& end) {
        std::vector<std::string> conditions(batches.size());
        std::vector<request> requests;
        std::vector<std::size_t> places;
        std::optional<storage::status> probed;
        for (std::size_t i = 0; i < batches.size(); ++i) {
            const storage::write& each = batches[i].front();
            results[i] = {{outcome::ok}};
            if (!each.expect) continue;
            if (!only_reads(each)) {
                if (!probed) probed = probe_.run(client_, names_.under(""), end);
                results[i] = {*probed};
                if (!probed->ok()) continue;
                probe_.require(each);
                const auto known = tags_.find(each.key);
                if (each.expect == storage::absent)
                    conditions[i] = "If-None-Match: *";
                else if (known != tags_.end() && known->second.version == *each.expect)
                    conditions[i] = probe_.if_match(known->second.etag);
                if (!conditions[i].empty()) continue;
            }
            places.push_back(i);
            requests.push_back(head_of(each.key));
        }
        std::vector<reply> replies = client_.send(requests, end);
        for (std::size_t n = 0; n < replies.size(); ++n) {
            const storage::write& each = batches[places[n]].front();
            const storage::get_result seen = result_of(each.key, replies[n]);
            results[places[n]] = {{seen.outcome, seen.reason}};
            if (seen.ok() && each.expect != seen.version)
                results[places[n]] = {{outcome::conflict, "s3: the key has another version"}};
            conditions[places[n]] = probe_.if_match(replies[n].etag);
        }
        return conditions;
    }

    detail::s3::client client_;
    detail::s3::names names_;
    detail::s3::probe probe_;
    std::map<std::string, tag> tags_; ///< the ETags of recent versions, by key
};

} // namespace joinery::extras
