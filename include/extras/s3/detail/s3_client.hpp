// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/backoff.hpp"
#include "../../detail/stores/new_version.hpp"
#include "s3_credentials.hpp"
#include "s3_format.hpp"
#include "s3_transfer.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <memory>
#include <new>
#include <numeric>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::extras::detail::s3 {

/// The connections to one bucket.
class client {
public:
    client(std::string url, s3_options with) : url_(std::move(url)), with_(std::move(with)) {
        if (url_.ends_with('/')) url_.pop_back();
        const std::size_t host = url_.starts_with("https://")  ? 8
                                 : url_.starts_with("http://") ? 7
                                                               : 0;
        if (host == 0 || url_.size() == host || url_[host] == '/' || !is_token(url_) ||
            url_.find_first_of("@?#") != std::string::npos)
            throw std::invalid_argument(
                "s3: a bucket's URL is https://host/bucket or https://bucket.host");
        if (with_.region.empty() || !std::ranges::all_of(with_.region, is_plain))
            throw std::invalid_argument("s3: a region is a name such as eu-central-1");
        if (with_.prefix.size() > 128 || with_.connections < 1 || with_.connections > 256)
            throw std::invalid_argument(
                "s3: a prefix has at most 128 bytes, and connections are 1 to 256");
        if (with_.attempts < 1) throw std::invalid_argument("s3: attempts are 1 or more");
        start_curl();
        multi_.reset(::curl_multi_init());
        if (!multi_) throw std::bad_alloc();
        ::curl_multi_setopt(multi_.get(), CURLMOPT_MAXCONNECTS,
                            static_cast<long>(with_.connections));
    }
    const std::string& prefix() const { return with_.prefix; }

    /// Begins a call, and returns its deadline.
    deadline begin(std::chrono::milliseconds timeout) {
        timeout_ = timeout;
        moved_ = 0;
        return deadline::clock::now() + timeout;
    }
    /// The call has made progress. Returns its new deadline.
    deadline restart_timeout() { return begin(timeout_); }

    /// In parallel, with retries. `end` moves on while data flows. Throws storage::store_error,
    /// before it sends anything, without credentials.
    std::vector<reply> send(const std::vector<request>& requests, deadline& end) {
        std::vector<reply> replies(requests.size());
        std::vector<std::size_t> open(requests.size());
        std::iota(open.begin(), open.end(), std::size_t{0});
        containers::backoff delays(std::chrono::milliseconds(5), std::chrono::milliseconds(640));
        for (int made = 0; !open.empty() && (made == 0 || back_off(made, delays.next(), end));
             ++made) {
            s3_credentials who;
            try {
                who = credentials_.current(with_, end);
            } catch (const provider_down& failed) {
                for (const std::size_t i : open) replies[i].error = failed.what();
                continue;
            } catch (const std::exception&) {
                if (std::ranges::none_of(replies, &reply::is_sent) &&
                    std::ranges::none_of(replies, &reply::is_repeated))
                    throw;
                break; // to throw would say that nothing was written
            }
            send_once(requests, open, who, replies, end);
            for (const std::size_t i : open) mention_proxy(replies[i], with_);
            const auto is_expired = [&](auto i) { return replies[i].code() == "ExpiredToken"; };
            const bool renews = std::ranges::any_of(open, is_expired) && credentials_.forget();
            std::erase_if(open, [&](std::size_t i) {
                const bool is_safe = requests[i].method == "GET" || requests[i].may_repeat ||
                                     replies[i].had_no_effect();
                return !(replies[i].is_transient() && is_safe) && !(renews && is_expired(i));
            });
        }
        return replies;
    }

private:
    /// Sleeps after so many attempts. False if there is to be no further one.
    bool back_off(int made, std::chrono::microseconds delay, deadline end) const {
        const auto pause = delay + jitter(delay);
        // An attempt with next to no time would end as `unknown`.
        if (made == with_.attempts || deadline::clock::now() + 2 * pause > end) return false;
        std::this_thread::sleep_for(pause);
        return true;
    }
    void send_once(const std::vector<request>& requests, const std::vector<std::size_t>& open,
                   const s3_credentials& who, std::vector<reply>& replies, deadline& end) {
        while (transfers_.size() < (std::min)(with_.connections, open.size()))
            transfers_.push_back(std::make_unique<transfer>(with_));
        const auto abandon = [](client* self) {
            for (const auto& each : self->transfers_) each->abandon(self->multi_.get());
        };
        const std::unique_ptr<client, decltype(abandon)> at_exit(this, abandon);
        for (std::size_t begun = 0, ended = 0; ended < open.size() && time_to(end) > 0;) {
            for (const auto& each : transfers_)
                if (!each->is_busy() && begun < open.size()) {
                    const std::size_t i = open[begun++];
                    each->begin(multi_.get(), url_, who, requests[i], replies[i]);
                }
            int count = 0;
            if (::curl_multi_perform(multi_.get(), &count) != CURLM_OK) break;
            for (const auto& each : transfers_) moved_ += each->take_progress();
            if (moved_ >= least_progress) end = restart_timeout();
            const std::size_t before = ended;
            for (; const CURLMsg* done = ::curl_multi_info_read(multi_.get(), &count); ++ended)
                (*std::ranges::find(transfers_, done->easy_handle, &transfer::easy))
                    ->end(multi_.get(), done->data.result);
            if (ended == before) ::curl_multi_poll(multi_.get(), nullptr, 0, time_to(end), nullptr);
        }
    }

    static constexpr curl_off_t least_progress = 32 << 10; ///< or a trickle would hold a call
    std::string url_;
    s3_options with_;
    credentials credentials_;
    std::chrono::milliseconds timeout_{};
    curl_off_t moved_ = 0; ///< bytes since the timeout last began
    std::vector<std::unique_ptr<transfer>> transfers_;
    std::unique_ptr<CURLM, CURLMcode (*)(CURLM*)> multi_{nullptr, ::curl_multi_cleanup};
};

/// What a reply means. `conflict` is a condition that failed, or an object that is absent.
inline storage::status status_of(const reply& got, bool is_write) {
    using storage::outcome;
    using cause = storage::store_error::cause;
    if (got.status == 200 || got.status == 204 || got.status == 206) return {outcome::ok};
    const std::string code = got.code(), said = "s3: " + got.words();
    if (is_write && got.is_in_doubt) return {outcome::unknown, said};
    if (got.is_permanent) throw storage::store_error(cause::denied, "s3: " + got.error);
    if (got.body.size() > head_size + max_value && !is_write)
        throw storage::store_error(cause::too_large, "s3: a reply has more than 16 MiB");
    if ((got.status == 412 && is_write) || (got.status == 404 && code == "NoSuchKey"))
        return {outcome::conflict, said};
    if (got.is_throttled()) return {outcome::unavailable, said};
    if (got.status == 401 || got.status == 403 || code == "NoSuchBucket" || code.ends_with("Token"))
        throw storage::store_error(cause::denied, said);
    if (got.status == 413 || code == "EntityTooLarge" || code == "KeyTooLongError")
        throw storage::store_error(cause::too_large, said);
    if (got.status == 416)
        throw storage::store_error(cause::corrupt, said + ": an object is empty");
    // A 404 without the code comes from a proxy, and says nothing about the key.
    if (got.status >= 300 && got.status != 404 && !got.is_transient())
        throw storage::store_error(cause::unsupported,
                                   said + " (are the URL and the region right?)");
    return {is_write && !got.had_no_effect() ? outcome::unknown : outcome::unavailable, said};
}

inline request list_request(const std::string& prefix, std::string_view cursor, std::size_t limit) {
    std::string query =
        cursor.empty() ? "?" : "?continuation-token=" + url_encoded(cursor, false) + '&';
    query += "list-type=2&max-keys=" + std::to_string((std::min<std::size_t>)(limit, 256));
    if (!prefix.empty()) query += "&prefix=" + url_encoded(prefix, false);
    return {.query = query};
}
inline listing listing_in(const reply& got, std::string_view cursor = {}) {
    const auto page = parse_listing(got.body);
    if (!page || page->names.size() > 1000 || (!cursor.empty() && page->next == cursor))
        throw storage::store_error(storage::store_error::cause::corrupt,
                                   "s3: the server's listing is malformed");
    return *page;
}

} // namespace joinery::extras::detail::s3
