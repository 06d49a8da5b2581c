// SPDX-License-Identifier: Apache-2.0
#pragma once

// What all users of libcurl share. Each function throws std::runtime_error if libcurl refuses.

#include "../../detail/system/descriptors.hpp"
#include "../curl_options.hpp"

#include <curl/curl.h>

#include <memory>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdexcept>
#include <string>
#include <string_view>

namespace joinery::extras::detail {

struct free_curl_headers {
    void operator()(curl_slist* list) const { ::curl_slist_free_all(list); }
};
using curl_headers = std::unique_ptr<curl_slist, free_curl_headers>;

inline void check_curl(CURLcode code) {
    if (code != CURLE_OK)
        throw std::runtime_error(std::string("libcurl: ") + ::curl_easy_strerror(code));
}
inline void start_curl() {
    static const CURLcode started = ::curl_global_init(CURL_GLOBAL_DEFAULT);
    check_curl(started);
}
template <class Value>
void set_curl(CURL* easy, CURLoption option, Value value) {
    check_curl(::curl_easy_setopt(easy, option, value));
}

inline curl_socket_t open_curl_socket(void*, curlsocktype, curl_sockaddr* to) noexcept {
    const int handle = open_socket(to->family, to->socktype); // libcurl's own stay open on exec
#ifdef TCP_NOTSENT_LOWAT
    // Otherwise the kernel takes megabytes at once, and a slow upload looks like silence.
    const int unsent = 32 << 10;
    if (handle >= 0) ::setsockopt(handle, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof unsent);
#endif
    return handle;
}

/// HTTP/1.1. The server's certificate and name are always verified.
inline void configure_curl(CURL* easy, const curl_options& with, long oldest_tls) {
    set_curl(easy, CURLOPT_NOSIGNAL, 1L);
    set_curl(easy, CURLOPT_OPENSOCKETFUNCTION, &open_curl_socket);
    set_curl(easy, CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
    set_curl(easy, CURLOPT_SSLVERSION, oldest_tls);
    set_curl(easy, CURLOPT_PROXY, with.proxy.c_str());
    set_curl(easy, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
    if (!with.ca_file.empty()) {
        set_curl(easy, CURLOPT_CAINFO, with.ca_file.c_str());
        // Not every TLS backend has a folder of authorities, or a cache of them, to switch off.
        ::curl_easy_setopt(easy, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
#if LIBCURL_VERSION_NUM >= 0x075700
        ::curl_easy_setopt(easy, CURLOPT_CA_CACHE_TIMEOUT, 0L);
#endif
    }
    if (!with.certificate_file.empty())
        set_curl(easy, CURLOPT_SSLCERT, with.certificate_file.c_str());
    if (!with.key_file.empty()) set_curl(easy, CURLOPT_SSLKEY, with.key_file.c_str());
    if (!with.key_password.empty()) set_curl(easy, CURLOPT_KEYPASSWD, with.key_password.c_str());
}

/// Whether no retry can help a transfer that ended with this code and message.
inline bool is_permanent(CURLcode code, std::string_view said) {
    // In TLS 1.3 a server rejects the client's certificate after the handshake, by an alert.
    for (const char* alert : {"alert bad certificate", "alert certificate", "alert unknown ca"})
        if (said.find(alert) != std::string_view::npos) return true;
    return code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CERTPROBLEM ||
           code == CURLE_SSL_CACERT_BADFILE || code == CURLE_URL_MALFORMAT ||
           code == CURLE_BAD_FUNCTION_ARGUMENT;
}

} // namespace joinery::extras::detail
