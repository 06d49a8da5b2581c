// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../curl/detail/curl_setup.hpp"
#include "../s3_options.hpp"
#include "s3_format.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <initializer_list>
#include <memory>
#include <new>
#include <string>
#include <string_view>
#include <utility>

static_assert(LIBCURL_VERSION_NUM >= 0x075800, "extras::s3 needs libcurl 7.88 or newer");

namespace joinery::extras::detail::s3 {

using deadline = std::chrono::steady_clock::time_point;

/// In milliseconds; 0 if it has passed.
inline int time_to(deadline end) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(end - deadline::clock::now());
    return (std::max)(static_cast<int>(left.count()), 0);
}
/// Whether a header can carry it as it is.
inline bool is_token(std::string_view text) {
    return std::ranges::all_of(text, [](char c) { return c > ' ' && c < 127; });
}

struct request {
    std::string_view method = "GET"; ///< a literal
    std::string name = {};           ///< of an object; empty: the bucket
    std::string header = {};
    std::string body = {};
    /// Encoded, sorted by name, and each with a `=`: libcurl 7.88 does none of it before it signs.
    std::string query = {};
    bool may_repeat = false; ///< also if this write may have happened
};
struct reply {
    long status = 0;           ///< 0: there is no whole reply
    bool is_sent = false;      ///< the server may have got the request
    bool is_permanent = false; ///< no retry can help
    bool is_repeated = false;  ///< an earlier attempt was sent
    bool is_in_doubt = false;  ///< and may have happened
    std::string body = {}, etag = {};
    std::string error = "the timeout has passed";

    std::string code() const {
        return status < 300 ? "" : url_encoded(element(body, "Code").substr(0, 64), false);
    }
    bool has_code(std::initializer_list<std::string_view> any) const {
        return std::ranges::find(any, code()) != any.end();
    }
    /// Of the server's words only the code is passed on: the others may quote credentials.
    std::string words() const {
        return status == 0 ? error : "HTTP " + std::to_string(status) + ' ' + code();
    }
    /// AWS's services say so by these codes, with various statuses.
    bool is_throttled() const {
        return has_code({"SlowDown", "Throttling", "ThrottlingException", "ThrottledException",
                         "RequestThrottled", "RequestThrottledException", "EC2ThrottledException",
                         "TooManyRequestsException", "RequestLimitExceeded",
                         "BandwidthLimitExceeded", "LimitExceededException",
                         "ProvisionedThroughputExceededException"});
    }
    /// 409 is a race that was not decided, so the expectation may still hold.
    bool is_transient() const {
        if (status == 0) return !is_permanent && body.size() <= head_size + max_value;
        return status == 408 || status == 409 || status == 429 ||
               (status >= 500 && status != 501) || is_throttled() ||
               has_code({"RequestTimeout", "RequestTimeoutException", "PriorRequestNotComplete",
                         "TransactionInProgressException"});
    }
    bool had_no_effect() const { return !is_sent || status / 100 == 4 || is_throttled(); }
};

/// One request at a time. Invariant: libcurl never repeats a write by itself.
class transfer {
public:
    explicit transfer(const s3_options& with)
        : scope_("aws:amz:" + with.region + ":s3"), allows_tls_1_2_(with.allow_tls_1_2) {
        if (!easy_) throw std::bad_alloc();
        configure_curl(easy(), with.tls,
                       with.allow_tls_1_2 ? CURL_SSLVERSION_TLSv1_2 : CURL_SSLVERSION_TLSv1_3);
        set_curl(easy(), CURLOPT_PROTOCOLS_STR, "http,https");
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

    /// Signs. `asked` and `into`, which has the last attempt's reply, live until end().
    void begin(CURLM* multi, const std::string& url, const s3_credentials& who,
               const request& asked, reply& into) {
        // libcurl 7.88 does not add this header, which S3 requires, but signs with its value.
        headers_.reset(::curl_slist_append(nullptr, "x-amz-content-sha256: UNSIGNED-PAYLOAD"));
        if (!who.session_token.empty()) add_header("x-amz-security-token: " + who.session_token);
        prepare(url + '/' + url_encoded(asked.name, true) + asked.query, asked);
        set_curl(easy(), CURLOPT_AWS_SIGV4, scope_.c_str());
        set_curl(easy(), CURLOPT_USERNAME, who.access_key.c_str());
        set_curl(easy(), CURLOPT_PASSWORD, who.secret_key.c_str());
        if (::curl_multi_add_handle(multi, easy()) != CURLM_OK) throw std::bad_alloc();
        into = {.is_repeated = into.is_repeated || into.is_sent,
                .is_in_doubt = into.is_in_doubt || !into.had_no_effect()};
        reply_ = &into;
    }
    /// Does not sign, and waits for the reply.
    reply fetch(const std::string& url, const request& asked, deadline until) && {
        reply got;
        headers_.reset(::curl_slist_append(nullptr, "Accept: */*"));
        prepare(url, asked);
        set_curl(easy(), CURLOPT_TIMEOUT_MS, (std::max)(long{time_to(until)}, 1L));
        reply_ = &got;
        take_result(::curl_easy_perform(easy()));
        reply_ = nullptr;
        return got;
    }
    /// The bytes of both bodies that have moved since the last call.
    curl_off_t take_progress() {
        if (!is_busy()) return 0;
        curl_off_t moved = 0;
        ::curl_easy_getinfo(easy(), CURLINFO_SIZE_UPLOAD_T, &moved);
        moved += static_cast<curl_off_t>(reply_->body.size());
        return moved - std::exchange(moved_, moved);
    }
    /// libcurl keeps the connection only if the reply was whole.
    void abandon(CURLM* multi) noexcept {
        if (is_busy()) ::curl_multi_remove_handle(multi, easy());
        reply_ = nullptr;
    }
    void end(CURLM* multi, CURLcode result) {
        take_result(result);
        abandon(multi);
    }

private:
    void prepare(const std::string& url, const request& asked) {
        add_header(asked.header);
        set_curl(easy(), CURLOPT_HTTPGET, 1L);
        if (asked.method == "PUT") add_header("Content-Type: application/octet-stream");
        if (asked.method == "PUT" || asked.method == "POST") {
            set_curl(easy(), CURLOPT_POSTFIELDSIZE, static_cast<long>(asked.body.size()));
            set_curl(easy(), CURLOPT_POSTFIELDS, asked.body.data());
        }
        set_curl(easy(), CURLOPT_CUSTOMREQUEST, std::string(asked.method).c_str());
        set_curl(easy(), CURLOPT_HTTPHEADER, headers_.get());
        set_curl(easy(), CURLOPT_URL, url.c_str());
        message_[0] = '\0';
        is_write_ = asked.method != "GET";
        moved_ = 0;
    }
    void take_result(CURLcode result) {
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
        if (result == CURLE_SSL_CONNECT_ERROR && !allows_tls_1_2_)
            reply_->error += " (a server without TLS 1.3 needs allow_tls_1_2, or for --data "
                             "JOINERY_S3_ALLOW_TLS_1_2=true)";
        if (reply_->error.starts_with("Unsupported proxy")) { // it quotes the URL with its password
            reply_->error = "the proxy is no URL such as http://proxy:3128";
            reply_->is_permanent = true;
        }
    }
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

    std::string scope_; ///< of a signature
    bool allows_tls_1_2_;
    curl_off_t moved_ = 0;
    reply* reply_ = nullptr;
    bool is_write_ = false;
    std::array<char, CURL_ERROR_SIZE> message_{};
    curl_headers headers_;
    std::unique_ptr<CURL, void (*)(CURL*)> easy_{::curl_easy_init(), ::curl_easy_cleanup};
};

} // namespace joinery::extras::detail::s3
