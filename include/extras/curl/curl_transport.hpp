// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../detail/system/http_connection.hpp"
#include "../detail/system/wait_ready.hpp"
#include "curl_options.hpp"
#include "detail/curl_setup.hpp"

#include <curl/curl.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <memory>
#include <new>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras {

namespace detail {

/// HTTP/1.1 by libcurl. The server's certificate and name are always verified.
class curl_connection final : public http_connection {
public:
    curl_connection(std::string url, const curl_options& with) : url_(std::move(url)) {
        if (!easy_ || !multi_) throw std::bad_alloc();
        configure_curl(easy_.get(), with, CURL_SSLVERSION_TLSv1_2);
        set(CURLOPT_ERRORBUFFER, message_.data());
        set(CURLOPT_POST, 1L);
        // libcurl repeats a request whose connection dies, and a write that happened would read as
        // refused. It cannot repeat a body that comes from a function.
        set(CURLOPT_READFUNCTION, &give);
        set(CURLOPT_READDATA, this);
        set(CURLOPT_WRITEFUNCTION, &take);
        set(CURLOPT_WRITEDATA, this);
    }
    ~curl_connection() override { close(); }

    http_answer begin(const std::string& path, const std::string& body, clock::time_point end,
                      const std::string& authorization) override {
        return begin_until(path, body, authorization, [end](std::size_t) { return end; });
    }
    /// The same with a deadline that may move: end_after(bytes of the body that are sent so far).
    template <class End>
    http_answer begin_until(const std::string& path, const std::string& body,
                            const std::string& authorization, const End& end_after) {
        close();
        request_ = body;
        given_ = 0;
        received_.clear();
        message_[0] = '\0';
        result_ = CURLE_OPERATION_TIMEDOUT;
        set_headers(authorization);
        set(CURLOPT_URL, (url_ + path).c_str());
        set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(body.size()));
        if (::curl_multi_add_handle(multi_.get(), easy_.get()) != CURLM_OK) throw std::bad_alloc();
        is_running_ = true;
        run(end_after);
        long status = 0;
        ::curl_easy_getinfo(easy_.get(), CURLINFO_RESPONSE_CODE, &status);
        if (result_ == CURLE_OK || !received_.empty()) return {static_cast<int>(status), true};
        http_answer none{0, given_ != 0, {}, error(), is_permanent(result_, message_.data())};
        close();
        return none;
    }
    std::string next_part(clock::time_point end) override {
        run([end](std::size_t) { return end; });
        return std::exchange(received_, {});
    }
    std::string error() const override {
        if (result_ == CURLE_OK) return {};
        if (result_ == CURLE_SEND_FAIL_REWIND) return "the connection was closed early";
        return message_[0] != '\0' ? message_.data() : ::curl_easy_strerror(result_);
    }
    /// What the last answer's Retry-After asks for; 0 if it has none.
    std::chrono::seconds retry_after() const {
        curl_off_t seconds = 0;
        ::curl_easy_getinfo(easy_.get(), CURLINFO_RETRY_AFTER, &seconds);
        return std::chrono::seconds(seconds);
    }
    bool is_receiving() const override { return is_running_; }
    /// libcurl keeps the connection only if its answer was whole.
    void close() override {
        if (std::exchange(is_running_, false))
            ::curl_multi_remove_handle(multi_.get(), easy_.get());
    }

private:
    template <class Value>
    void set(CURLoption option, Value value) {
        set_curl(easy_.get(), option, value);
    }
    void set_headers(const std::string& authorization) {
        headers_.reset(::curl_slist_append(nullptr, "Content-Type: application/json"));
        // libcurl leaves out a header that has no value.
        for (const std::string& each : {std::string("Expect:"), "Authorization: " + authorization})
            if (!headers_ || ::curl_slist_append(headers_.get(), each.c_str()) == nullptr)
                throw std::bad_alloc();
        set(CURLOPT_HTTPHEADER, headers_.get());
    }
    static std::size_t give(char* to, std::size_t size, std::size_t count, void* self) noexcept {
        auto& its = *static_cast<curl_connection*>(self);
        const std::size_t copied = its.request_.copy(to, size * count, its.given_);
        its.given_ += copied;
        return copied;
    }
    static std::size_t take(char* from, std::size_t size, std::size_t count, void* self) noexcept {
        auto& its = *static_cast<curl_connection*>(self);
        if (its.received_.size() > max_body) return 0;
        try {
            its.received_.append(from, size * count);
        } catch (const std::bad_alloc&) {
            return 0;
        }
        return size * count;
    }

    /// Until there is some of the body, the answer has ended, or the deadline has passed.
    template <class End>
    void run(const End& end_after) {
        while (is_running_ && received_.empty()) {
            int count = 0;
            if (::curl_multi_perform(multi_.get(), &count) != CURLM_OK) {
                result_ = CURLE_RECV_ERROR;
                return close();
            }
            if (const CURLMsg* done = ::curl_multi_info_read(multi_.get(), &count)) {
                result_ = done->data.result;
                return close();
            }
            const int left = milliseconds_to(end_after(given_));
            if (left == 0 || !received_.empty()) return;
            ::curl_multi_poll(multi_.get(), nullptr, 0, left, nullptr);
        }
    }

    std::string url_, request_, received_;
    std::size_t given_ = 0; ///< bytes of the request's body
    bool is_running_ = false;
    CURLcode result_ = CURLE_OK;
    std::array<char, CURL_ERROR_SIZE> message_{};
    curl_headers headers_;
    std::unique_ptr<CURL, void (*)(CURL*)> easy_{::curl_easy_init(), ::curl_easy_cleanup};
    std::unique_ptr<CURLM, CURLMcode (*)(CURLM*)> multi_{::curl_multi_init(), ::curl_multi_cleanup};
};

} // namespace detail

/// TLS and client certificates for etcd_lock_store, as etcd_options::transport. Link libcurl, 7.66
/// or newer. An address without a scheme means https.
class curl_transport {
public:
    /// Throws std::runtime_error if libcurl cannot start.
    explicit curl_transport(curl_options with = {}) : its_(std::move(with)) {
        detail::start_curl();
    }

    /// Throws std::invalid_argument for a scheme other than http and https.
    std::unique_ptr<detail::http_connection> operator()(const std::string& address) const {
        const auto url = address.find("://") == std::string::npos ? "https://" + address : address;
        if (!url.starts_with("https://") && !url.starts_with("http://"))
            throw std::invalid_argument("an address of etcd begins with https:// or http://");
        return std::make_unique<detail::curl_connection>(url, its_);
    }

private:
    curl_options its_;
};

} // namespace joinery::extras
