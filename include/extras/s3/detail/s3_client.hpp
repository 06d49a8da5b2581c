// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../curl/detail/curl_setup.hpp"
#include "s3_credentials.hpp"
#include "s3_format.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <memory>
#include <new>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

static_assert(LIBCURL_VERSION_NUM >= 0x075800, "extras::s3 needs libcurl 7.88 or newer");

namespace joinery::extras::detail::s3 {

using deadline = std::chrono::steady_clock::time_point;

struct request {
    std::string_view method = "GET"; ///< a literal
    std::string name = {};           ///< of an object; empty: the bucket
    std::string header = {};
    std::string body = {};
    /// Encoded, sorted by name, and each with a `=`: libcurl 7.88 does none of it before it signs.
    std::string query = {};
};
struct reply {
    long status = 0;           ///< 0: there is no whole reply
    bool is_sent = false;      ///< the server may have got the request
    bool is_permanent = false; ///< no retry can help
    std::string body = {}, etag = {};
    std::string error = "the timeout has passed";
};

/// One signed request at a time. Invariant: a write leaves at most once.
class transfer {
public:
    explicit transfer(const s3_options& with) {
        if (!easy_) throw std::bad_alloc();
        configure_curl(easy(), with.tls,
                       with.allow_tls_1_2 ? CURL_SSLVERSION_TLSv1_2 : CURL_SSLVERSION_TLSv1_3);
        set_curl(easy(), CURLOPT_AWS_SIGV4, ("aws:amz:" + with.region + ":s3").c_str());
        set_curl(easy(), CURLOPT_QUICK_EXIT, 1L);   // a timeout does not wait for the resolver
        set_curl(easy(), CURLOPT_MAXAGE_CONN, 15L); // before servers close an idle connection
        set_curl(easy(), CURLOPT_ERRORBUFFER, message_.data());
        set_curl(easy(), CURLOPT_PREREQFUNCTION, &before_sending);
        set_curl(easy(), CURLOPT_PREREQDATA, this);
        set_curl(easy(), CURLOPT_WRITEFUNCTION, &take);
        set_curl(easy(), CURLOPT_WRITEDATA, this);
    }
    transfer(const transfer&) = delete;
    transfer& operator=(const transfer&) = delete;

    CURL* easy() const { return easy_.get(); }
    bool is_busy() const { return reply_ != nullptr; }

    /// `asked` and `into` live until end().
    void begin(CURLM* multi, const std::string& url, const s3_credentials& who,
               const request& asked, reply& into) {
        // libcurl 7.88 does not add this header, which S3 requires, but signs with its value.
        headers_.reset(::curl_slist_append(nullptr, "x-amz-content-sha256: UNSIGNED-PAYLOAD"));
        add_header(asked.header);
        if (!who.session_token.empty()) add_header("x-amz-security-token: " + who.session_token);
        set_curl(easy(), CURLOPT_HTTPGET, 1L);
        if (asked.method == "PUT") {
            add_header("Content-Type: application/octet-stream");
            set_curl(easy(), CURLOPT_POSTFIELDSIZE, static_cast<long>(asked.body.size()));
            set_curl(easy(), CURLOPT_POSTFIELDS, asked.body.data());
        }
        set_curl(easy(), CURLOPT_CUSTOMREQUEST, std::string(asked.method).c_str());
        set_curl(easy(), CURLOPT_HTTPHEADER, headers_.get());
        set_curl(easy(), CURLOPT_URL,
                 (url + '/' + url_encoded(asked.name, true) + asked.query).c_str());
        set_curl(easy(), CURLOPT_USERNAME, who.access_key.c_str());
        set_curl(easy(), CURLOPT_PASSWORD, who.secret_key.c_str());
        if (::curl_multi_add_handle(multi, easy()) != CURLM_OK) throw std::bad_alloc();
        message_[0] = '\0';
        is_write_ = asked.method != "GET";
        reply_ = &into;
    }
    /// libcurl keeps the connection only if the reply was whole.
    void abandon(CURLM* multi) noexcept {
        if (is_busy()) ::curl_multi_remove_handle(multi, easy());
        reply_ = nullptr;
    }
    void end(CURLM* multi, CURLcode result) {
        curl_header* etag = nullptr;
        if (result == CURLE_OK)
            ::curl_easy_getinfo(easy(), CURLINFO_RESPONSE_CODE, &reply_->status);
        if (::curl_easy_header(easy(), "ETag", 0, CURLH_HEADER, -1, &etag) == CURLHE_OK &&
            is_token(etag->value))
            reply_->etag = etag->value;
        reply_->error = result == CURLE_ABORTED_BY_CALLBACK
                            ? "the connection was closed before the reply"
                        : message_[0] != '\0' ? message_.data()
                                              : ::curl_easy_strerror(result);
        reply_->is_permanent = is_permanent(result, message_.data());
        abandon(multi);
    }

private:
    void add_header(const std::string& line) {
        if (!headers_ ||
            (!line.empty() && ::curl_slist_append(headers_.get(), line.c_str()) == nullptr))
            throw std::bad_alloc();
    }
    // libcurl repeats a request whose connection dies, and a write that happened would then read as
    // a conflict, or undo a later one.
    static int before_sending(void* self, char*, char*, int, int) noexcept {
        const auto& its = *static_cast<transfer*>(self);
        return std::exchange(its.reply_->is_sent, true) && its.is_write_ ? CURL_PREREQFUNC_ABORT
                                                                         : CURL_PREREQFUNC_OK;
    }
    static std::size_t take(char* from, std::size_t, std::size_t count, void* self) noexcept {
        std::string& body = static_cast<transfer*>(self)->reply_->body;
        try {
            return body.append(from, count).size() > head_size + max_value ? 0 : count;
        } catch (const std::bad_alloc&) {
            return 0;
        }
    }

    reply* reply_ = nullptr;
    bool is_write_ = false;
    std::array<char, CURL_ERROR_SIZE> message_{};
    curl_headers headers_;
    std::unique_ptr<CURL, void (*)(CURL*)> easy_{::curl_easy_init(), ::curl_easy_cleanup};
};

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
        start_curl();
        multi_.reset(::curl_multi_init());
        if (!multi_) throw std::bad_alloc();
        ::curl_multi_setopt(multi_.get(), CURLMOPT_MAXCONNECTS,
                            static_cast<long>(with_.connections));
    }
    const std::string& prefix() const { return with_.prefix; }

    /// In parallel. Throws storage::store_error, before it sends anything, without credentials.
    std::vector<reply> send(const std::vector<request>& requests, deadline end) {
        std::vector<reply> replies(requests.size());
        if (requests.empty()) return replies;
        const s3_credentials who = current_credentials(with_);
        while (transfers_.size() < (std::min)(with_.connections, requests.size()))
            transfers_.push_back(std::make_unique<transfer>(with_));
        const auto abandon = [](client* self) {
            for (const auto& each : self->transfers_) each->abandon(self->multi_.get());
        };
        std::unique_ptr<client, decltype(abandon)> at_exit(this, abandon);
        for (std::size_t begun = 0, ended = 0; ended < requests.size();) {
            const auto left =
                std::chrono::ceil<std::chrono::milliseconds>(end - deadline::clock::now());
            if (left.count() <= 0) break;
            for (const auto& each : transfers_)
                if (!each->is_busy() && begun < requests.size()) {
                    each->begin(multi_.get(), url_, who, requests[begun], replies[begun]);
                    ++begun;
                }
            int count = 0;
            if (::curl_multi_perform(multi_.get(), &count) != CURLM_OK) break;
            const std::size_t before = ended;
            for (; const CURLMsg* done = ::curl_multi_info_read(multi_.get(), &count); ++ended)
                (*std::ranges::find(transfers_, done->easy_handle, &transfer::easy))
                    ->end(multi_.get(), done->data.result);
            if (ended == before)
                ::curl_multi_poll(multi_.get(), nullptr, 0, static_cast<int>(left.count()),
                                  nullptr);
        }
        at_exit.reset();
        return replies;
    }

private:
    std::string url_;
    s3_options with_;
    std::vector<std::unique_ptr<transfer>> transfers_;
    std::unique_ptr<CURLM, CURLMcode (*)(CURLM*)> multi_{nullptr, ::curl_multi_cleanup};
};

/// What a reply means. `conflict` is a condition that failed, or an object that is absent. Of the
/// server's words only the code is passed on: the others may quote credentials.
inline storage::status status_of(const reply& got, bool is_write) {
    using storage::outcome;
    using cause = storage::store_error::cause;
    const outcome lost = is_write && got.is_sent ? outcome::unknown : outcome::unavailable;
    if (got.is_permanent) throw storage::store_error(cause::denied, "s3: " + got.error);
    if (got.body.size() > head_size + max_value && !is_write)
        throw storage::store_error(cause::too_large, "s3: a reply has more than 16 MiB");
    if (got.status == 0) return {lost, "s3: " + got.error};
    if (got.status == 200 || got.status == 204 || got.status == 206) return {outcome::ok};
    const std::string code = url_encoded(element(got.body, "Code").substr(0, 64), false);
    const std::string said = "s3: HTTP " + std::to_string(got.status) + ' ' + code;
    if ((got.status == 412 && is_write) || (got.status == 404 && code == "NoSuchKey"))
        return {outcome::conflict, said};
    if (got.status == 401 || got.status == 403 || code == "NoSuchBucket" || code.ends_with("Token"))
        throw storage::store_error(cause::denied, said);
    if (got.status == 413 || code == "EntityTooLarge" || code == "KeyTooLongError")
        throw storage::store_error(cause::too_large, said);
    if (got.status == 416)
        throw storage::store_error(cause::corrupt, said + ": an object is empty");
    // 409 is a race that was not decided, so the expectation may still hold. A 404 without the code
    // comes from a proxy, and says nothing about the key.
    for (const long refused : {404, 408, 409, 429})
        if (got.status == refused || code == "RequestTimeout") return {outcome::unavailable, said};
    if (got.status == 501 || (got.status >= 300 && got.status < 500))
        throw storage::store_error(cause::unsupported,
                                   said + " (are the URL and the region right?)");
    return {lost, said};
}

} // namespace joinery::extras::detail::s3
