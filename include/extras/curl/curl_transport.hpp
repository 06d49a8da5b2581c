// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../detail/http_connection.hpp"

#include <curl/curl.h>

#include <array>
#include <cstddef>
#include <memory>
#include <new>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras {

/// Files are in PEM format, and are read for each new connection.
struct curl_options {
    std::string ca_file = {}; ///< who may sign the server's certificate; empty: the system's
    std::string certificate_file = {}; ///< the client's; empty: none
    std::string key_file = {};
    std::string key_password = {};
    std::string proxy = {}; ///< as http://proxy:3128; empty: none, whatever the environment says
};

namespace detail {

/// HTTP/1.1 by libcurl. The server's certificate and name are always verified.
class curl_connection final : public http_connection {
public:
    curl_connection(std::string url, const curl_options& with) : url_(std::move(url)) {
        if (!easy_ || !multi_) throw std::bad_alloc();
        set(CURLOPT_NOSIGNAL, 1L);
        set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
        set(CURLOPT_SSLVERSION, long{CURL_SSLVERSION_TLSv1_2});
        set(CURLOPT_PROXY, with.proxy.c_str());
        set(CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
        if (!with.ca_file.empty()) {
            set(CURLOPT_CAINFO, with.ca_file.c_str());
            // Not every TLS backend has a folder of authorities to switch off.
            ::curl_easy_setopt(easy_.get(), CURLOPT_CAPATH, static_cast<const char*>(nullptr));
        }
        if (!with.certificate_file.empty()) set(CURLOPT_SSLCERT, with.certificate_file.c_str());
        if (!with.key_file.empty()) set(CURLOPT_SSLKEY, with.key_file.c_str());
        if (!with.key_password.empty()) set(CURLOPT_KEYPASSWD, with.key_password.c_str());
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
        run(end);
        long status = 0;
        ::curl_easy_getinfo(easy_.get(), CURLINFO_RESPONSE_CODE, &status);
        if (result_ == CURLE_OK || !received_.empty()) return {static_cast<int>(status), true};
        http_answer none{0, given_ != 0, {}, error(), is_permanent()};
        close();
        return none;
    }
    std::string next_part(clock::time_point end) override {
        run(end);
        return std::exchange(received_, {});
    }
    std::string error() const override {
        if (result_ == CURLE_OK) return {};
        if (result_ == CURLE_SEND_FAIL_REWIND) return "the connection was closed early";
        return message_[0] != '\0' ? message_.data() : ::curl_easy_strerror(result_);
    }
    bool is_receiving() const override { return is_running_; }
    /// libcurl keeps the connection only if its answer was whole.
    void close() override {
        if (std::exchange(is_running_, false))
            ::curl_multi_remove_handle(multi_.get(), easy_.get());
    }

private:
    struct cleanup {
        void operator()(curl_slist* list) const { ::curl_slist_free_all(list); }
    };

    template <class Value>
    void set(CURLoption option, Value value) {
        if (const CURLcode why = ::curl_easy_setopt(easy_.get(), option, value); why != CURLE_OK)
            throw std::runtime_error(std::string("libcurl: ") + ::curl_easy_strerror(why));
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
    void run(clock::time_point end) {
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
            const int left = milliseconds_to(end);
            if (left == 0 || !received_.empty()) return;
            ::curl_multi_poll(multi_.get(), nullptr, 0, left, nullptr);
        }
    }
    bool is_permanent() const {
        // In TLS 1.3 a server rejects the client's certificate after the handshake, by an alert.
        const std::string_view said = message_.data();
        for (const char* alert : {"alert bad certificate", "alert certificate", "alert unknown ca"})
            if (said.find(alert) != std::string_view::npos) return true;
        return result_ == CURLE_PEER_FAILED_VERIFICATION || result_ == CURLE_SSL_CERTPROBLEM ||
               result_ == CURLE_SSL_CACERT_BADFILE || result_ == CURLE_URL_MALFORMAT ||
               result_ == CURLE_BAD_FUNCTION_ARGUMENT;
    }

    std::string url_, request_, received_;
    std::size_t given_ = 0; ///< bytes of the request's body
    bool is_running_ = false;
    CURLcode result_ = CURLE_OK;
    std::array<char, CURL_ERROR_SIZE> message_{};
    std::unique_ptr<curl_slist, cleanup> headers_;
    std::unique_ptr<CURL, void (*)(CURL*)> easy_{::curl_easy_init(), ::curl_easy_cleanup};
    std::unique_ptr<CURLM, CURLMcode (*)(CURLM*)> multi_{::curl_multi_init(), ::curl_multi_cleanup};
};

} // namespace detail

/// TLS and client certificates for etcd_cells, as etcd_options::transport. Link libcurl, 7.66 or
/// newer. An address without a scheme means https.
class curl_transport {
public:
    /// Throws std::runtime_error if libcurl cannot start.
    explicit curl_transport(curl_options with = {}) : its_(std::move(with)) {
        static const CURLcode started = ::curl_global_init(CURL_GLOBAL_DEFAULT);
        if (started != CURLE_OK)
            throw std::runtime_error(std::string("libcurl: ") + ::curl_easy_strerror(started));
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
