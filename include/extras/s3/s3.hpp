// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../storage/key_value.hpp"
#include "../detail/new_version.hpp"
#include "detail/s3_client.hpp"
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
///
/// Invariant  no condition is sent to a server that has not shown that it enforces it.
/// Cost       one request for each key. A write that expects a version which this object has not
///            just read or written reads first. A scan lists a page and then reads its keys.
class s3 final : public storage::key_value {
public:
    /// `url` is the bucket's: https://host/bucket or https://bucket.host. Does not connect. Throws
    /// std::invalid_argument.
    explicit s3(std::string url, s3_options with = {}) : client_(std::move(url), std::move(with)) {}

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
        return read(keys, deadline::clock::now() + how.timeout);
    }

    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds timeout) override {
        const deadline end = deadline::clock::now() + timeout;
        std::vector<storage::apply_result> results(batches.size());
        const std::vector<std::string> conditions = prepare(batches, results, end);
        std::vector<request> requests;
        std::vector<std::size_t> places;
        for (std::size_t i = 0; i < batches.size(); ++i) {
            const storage::write& each = batches[i].front();
            if (!results[i].ok() || only_reads(each)) continue;
            places.push_back(i);
            requests.push_back(
                {each.action == action::put ? "PUT" : "DELETE", name_of(each.key), conditions[i]});
            results[i].version = detail::new_version();
            if (each.action == action::put)
                requests.back().body = detail::s3::object_of(results[i].version, each.value);
        }
        const std::vector<reply> replies = client_.send(requests, end);
        for (std::size_t n = 0; n < replies.size(); ++n) {
            const storage::write& each = batches[places[n]].front();
            storage::apply_result& result = results[places[n]];
            tags_.erase(each.key);
            result = {detail::s3::status_of(replies[n], true), result.version};
            if (each.action == action::erase && !each.expect && replies[n].status == 404 &&
                result.outcome == outcome::conflict)
                result = {{outcome::ok}, result.version};
            if (result.ok() && each.action == action::put)
                remember(each.key, {result.version, replies[n].etag});
        }
        return results;
    }

    storage::scan_result do_scan(std::string_view prefix, std::string_view cursor,
                                 std::size_t limit, const storage::read_options& how) override {
        using detail::s3::url_encoded;
        const deadline end = deadline::clock::now() + how.timeout;
        const std::string whole = client_.prefix() + std::string(prefix);
        std::string query =
            cursor.empty() ? "?" : "?continuation-token=" + url_encoded(cursor, false) + '&';
        query += "list-type=2&max-keys=" + std::to_string((std::min<std::size_t>)(limit, 256));
        if (!whole.empty()) query += "&prefix=" + url_encoded(detail::s3::spelled(whole), false);
        const reply got = client_.send({{.query = query}}, end).front();
        if (const auto listed = detail::s3::status_of(got, false); !listed.ok())
            return {{outcome::unavailable, listed.reason}};
        const auto page = detail::s3::parse_listing(got.body);
        if (!page || page->names.size() > 1000 || (!cursor.empty() && page->next == cursor))
            throw storage::store_error(cause::corrupt, "s3: the server's listing is malformed");
        if (page->fitting < (std::min)(page->names.size(), limit))
            return do_scan(prefix, cursor, page->fitting,
                           {std::chrono::ceil<milliseconds>(end - deadline::clock::now())});
        std::vector<std::string> keys;
        for (const std::string& name : page->names)
            if (const auto key = detail::s3::key_of_name(name);
                key && key->starts_with(whole) && *key != client_.prefix())
                keys.push_back(key->substr(client_.prefix().size()));
        storage::scan_result result;
        result.outcome = outcome::ok;
        result.cursor = page->next;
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

    std::string name_of(const std::string& key) const {
        return detail::s3::name_of_key(client_.prefix() + key);
    }
    static bool only_reads(const storage::write& each) {
        return each.action == action::check ||
               (each.action == action::erase && each.expect == storage::absent);
    }
    void remember(const std::string& key, tag seen) {
        if (tags_.size() >= 4096) tags_.clear();
        if (!seen.etag.empty() && seen.etag.size() <= 256) tags_[key] = std::move(seen);
    }

    std::vector<storage::get_result> read(std::span<const std::string> keys, deadline end) {
        std::vector<request> requests;
        for (const std::string& each : keys) requests.push_back({"GET", name_of(each)});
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
                                       "s3: " + name_of(key) + " was not written by Joinery");
        if (got.etag.empty())
            throw storage::store_error(cause::unsupported, "s3: the server sends no ETag");
        remember(key, {version, got.etag});
        return {status, std::move(got.body.erase(0, detail::s3::head_size)), version};
    }

    /// The header that makes each write conditional. Results stay `ok` where it may be sent.
    std::vector<std::string> prepare(std::span<const storage::batch> batches,
                                     std::vector<storage::apply_result>& results, deadline end) {
        std::vector<std::string> conditions(batches.size());
        std::vector<request> requests;
        std::vector<std::size_t> places;
        std::optional<storage::status> probed;
        for (std::size_t i = 0; i < batches.size(); ++i) {
            const storage::write& each = batches[i].front();
            results[i] = {{outcome::ok}};
            if (!each.expect) continue;
            if (!only_reads(each)) {
                if (!probed) probed = probe(end);
                results[i] = {*probed};
                if (!probed->ok()) continue;
                if (each.action == action::erase && !has_conditional_erase_)
                    throw storage::store_error(cause::unsupported,
                                               "s3: the server ignores If-Match on DELETE");
                const auto known = tags_.find(each.key);
                if (each.expect == storage::absent)
                    conditions[i] = "If-None-Match: *";
                else if (known != tags_.end() && known->second.version == *each.expect)
                    conditions[i] = "If-Match: " + known->second.etag;
                if (!conditions[i].empty()) continue;
            }
            places.push_back(i);
            requests.push_back({"GET", name_of(each.key), "Range: bytes=0-11"});
        }
        std::vector<reply> replies = client_.send(requests, end);
        for (std::size_t n = 0; n < replies.size(); ++n) {
            const storage::write& each = batches[places[n]].front();
            const storage::get_result seen = result_of(each.key, replies[n]);
            results[places[n]] = {{seen.outcome, seen.reason}};
            if (seen.ok() && each.expect != seen.version)
                results[places[n]] = {{outcome::conflict, "s3: the key has another version"}};
            conditions[places[n]] = "If-Match: " + replies[n].etag;
        }
        return conditions;
    }

    /// Tries each condition once, on an object that is no key: some servers ignore these headers.
    storage::status probe(deadline end) {
        if (is_probed_) return {outcome::ok};
        const std::string name = detail::s3::spelled(client_.prefix()) + "!probe-" +
                                 std::to_string(detail::new_version().token);
        const std::string wrong = "If-Match: \"" + std::string(32, '0') + '"',
                          create = "If-None-Match: *";
        const std::pair<request, outcome> steps[] = {
            {{"PUT", name, wrong, "1"}, outcome::conflict},
            {{"DELETE", name, wrong}, outcome::conflict}, // or two could erase one version
            {{"PUT", name, create, "2"}, outcome::ok},
            {{"PUT", name, create, "3"}, outcome::conflict},
            {{"PUT", name, wrong, "4"}, outcome::conflict},
            {{"DELETE", name, wrong}, outcome::conflict}};
        storage::status result{outcome::ok};
        std::string ignored;
        has_conditional_erase_ = true;
        for (const auto& [asked, wanted] : steps) {
            const reply got = client_.send({asked}, end).front();
            const bool is_erase = asked.method == "DELETE";
            if (is_erase && got.status == 501) {
                has_conditional_erase_ = false;
                continue;
            }
            const storage::status status = detail::s3::status_of(got, true);
            if (!status.ok() && status.outcome != outcome::conflict)
                result = {outcome::unavailable, status.reason};
            else if (is_erase)
                has_conditional_erase_ = has_conditional_erase_ && status.outcome == wanted;
            else if (status.outcome != wanted)
                ignored = asked.header.substr(0, asked.header.find(':'));
            if (!result.ok() || !ignored.empty()) break;
        }
        client_.send({{"DELETE", name}}, end);
        if (!ignored.empty())
            throw storage::store_error(cause::unsupported,
                                       "s3: the server does not enforce " + ignored + " on PUT");
        is_probed_ = result.ok();
        return result;
    }

    detail::s3::client client_;
    std::map<std::string, tag> tags_; ///< the ETags of recent versions, by key
    bool is_probed_ = false;
    bool has_conditional_erase_ = false;
};

} // namespace joinery::extras
