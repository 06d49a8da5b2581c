// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../storage/key_value_types.hpp"
#include "../../detail/system/block_signals.hpp"
#include "../../detail/system/tcp_socket.hpp"
#include "../redis_options.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <future>
#include <memory>
#include <netdb.h>
#include <string_view>
#include <system_error>
#include <thread>

namespace joinery::extras::detail {

using redis_clock = std::chrono::steady_clock;
using redis_time = redis_clock::time_point;

/// The connection is of no further use.
struct redis_failure : std::runtime_error {
    using std::runtime_error::runtime_error;
};
inline storage::store_error redis_denied(const std::string& why) {
    return {storage::store_error::cause::denied, "redis: " + why};
}

/// TCP with deadlines, and TLS on top. OpenSSL sees only memory, so it cannot raise SIGPIPE.
/// Throws redis_failure, and store_error for a certificate that is refused or cannot be read.
class redis_socket {
public:
    redis_socket(const std::string& address, const std::optional<redis_tls>& tls, redis_time end) {
        const auto [host, port] = split_host_port(address);
        connect(resolve(host, port, end).get(), end);
        if (tls) handshake_tls(*tls, tls->server_name.empty() ? host : tls->server_name, end);
    }

    void send(std::string_view bytes, const transfer_deadline& end) {
        if (!tls_) return send_plain(bytes, end);
        for (std::size_t size = 0; !bytes.empty(); bytes.remove_prefix(size)) {
            ERR_clear_error();
            if (SSL_write_ex(tls_.get(), bytes.data(), (std::min)(bytes.size(), buffer_.size()),
                             &size) != 1)
                throw tls_failure();
            flush(end);
        }
    }
    /// Valid until the next call. Empty if nothing has come by `end`.
    std::string_view receive(const transfer_deadline& end) {
        if (!tls_) return receive_plain(end);
        for (std::size_t size = 0;;) {
            ERR_clear_error();
            if (SSL_read_ex(tls_.get(), buffer_.data(), buffer_.size(), &size) == 1)
                return {buffer_.data(), size};
            if (!feed(0, end)) return {};
        }
    }
    bool has_input() const { return socket_.has_input(); }

private:
    static redis_failure system_failure(int code) {
        return redis_failure(
            std::generic_category().message(code == deadline_passed ? ETIMEDOUT : code));
    }
    static redis_failure tls_failure() {
        const char* why = ERR_reason_error_string(ERR_get_error());
        return redis_failure(std::string("TLS: ") + (why != nullptr ? why : "closed"));
    }

    // getaddrinfo has no timeout, so a name is looked up by a thread that can be left behind.
    static std::shared_ptr<addrinfo> resolve(const std::string& host, const std::string& port,
                                             redis_time end) {
        const auto look_up = [host, port](int flags) {
            addrinfo hints{};
            hints.ai_socktype = SOCK_STREAM;
            hints.ai_flags = flags | AI_NUMERICSERV;
            addrinfo* found = nullptr;
            const bool ok = ::getaddrinfo(host.c_str(), port.c_str(), &hints, &found) == 0;
            return ok ? std::shared_ptr<addrinfo>(found, ::freeaddrinfo) : nullptr;
        };
        if (auto numeric = look_up(AI_NUMERICHOST)) return numeric;
        std::packaged_task<std::shared_ptr<addrinfo>()> task([look_up] {
            block_signals();
            return look_up(0);
        });
        auto answer = task.get_future();
        std::thread(std::move(task)).detach();
        if (answer.wait_until(end) == std::future_status::ready)
            if (auto found = answer.get()) return found;
        throw redis_failure("the name does not resolve");
    }
    void connect(const addrinfo* at, redis_time end) {
        for (; at->ai_next != nullptr; at = at->ai_next) {
            const redis_time now = redis_clock::now();
            if (socket_.connect(*at, now + (end - now) / 2) == 0) return;
        }
        if (const int error = socket_.connect(*at, end)) throw system_failure(error);
    }
    void handshake_tls(const redis_tls& how, const std::string& name, redis_time end) {
        const std::unique_ptr<SSL_CTX, void (*)(SSL_CTX*)> owned(SSL_CTX_new(TLS_client_method()),
                                                                 SSL_CTX_free);
        SSL_CTX* context = owned.get();
        if (context == nullptr) throw tls_failure();
        SSL_CTX_set_min_proto_version(context, how.allow_tls_1_2 ? TLS1_2_VERSION : TLS1_3_VERSION);
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
        SSL_CTX_set_default_passwd_cb(context, [](char*, int, int, void*) { return 0; });
        if ((how.ca_file.empty()
                 ? SSL_CTX_set_default_verify_paths(context)
                 : SSL_CTX_load_verify_locations(context, how.ca_file.c_str(), nullptr)) != 1)
            throw redis_denied("cannot load the authorities in " + how.ca_file);
        if (!how.certificate_file.empty() &&
            (SSL_CTX_use_certificate_chain_file(context, how.certificate_file.c_str()) != 1 ||
             SSL_CTX_use_PrivateKey_file(context, how.key_file.c_str(), SSL_FILETYPE_PEM) != 1))
            throw redis_denied("cannot load " + how.certificate_file + " with " + how.key_file);
        tls_.reset(SSL_new(context));
        SSL* tls = tls_.get();
        if (tls == nullptr) throw tls_failure();
        SSL_set_bio(tls, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
        if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls), name.c_str()) != 1) {
            if (name.empty() || SSL_set1_host(tls, name.c_str()) != 1) throw tls_failure();
            SSL_ctrl(tls, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name,
                     const_cast<char*>(name.c_str()));
        }
        ERR_clear_error();
        for (int result = SSL_connect(tls); result != 1; result = SSL_connect(tls)) {
            if (const long verdict = SSL_get_verify_result(tls); verdict != X509_V_OK)
                throw redis_denied("the certificate of " + name +
                                   " is refused: " + X509_verify_cert_error_string(verdict));
            if (!feed(result, end)) throw redis_failure("TLS: the handshake timed out");
        }
        flush(end);
    }

    // Moves the bytes that a call of OpenSSL with this result waits for.
    bool feed(int result, const transfer_deadline& end) {
        if (SSL_get_error(tls_.get(), result) != SSL_ERROR_WANT_READ) throw tls_failure();
        flush(end);
        const std::string_view bytes = receive_plain(end);
        return BIO_write(SSL_get_rbio(tls_.get()), bytes.data(), static_cast<int>(bytes.size())) >
               0;
    }
    void flush(const transfer_deadline& end) {
        std::size_t size = 0;
        while (BIO_read_ex(SSL_get_wbio(tls_.get()), buffer_.data(), buffer_.size(), &size) == 1)
            send_plain({buffer_.data(), size}, end);
    }
    void send_plain(std::string_view bytes, const transfer_deadline& end) const {
        if (const int error = socket_.send(bytes, end)) throw system_failure(error);
    }
    std::string_view receive_plain(const transfer_deadline& end) {
        const auto [bytes, error] = socket_.receive(buffer_, end);
        if (error == deadline_passed) return {};
        if (error != 0) throw system_failure(error);
        if (bytes.empty()) throw redis_failure("the server closed the connection");
        return bytes;
    }

    tcp_socket socket_;
    std::unique_ptr<SSL, void (*)(SSL*)> tls_{nullptr, SSL_free};
    std::array<char, 16'384> buffer_{};
};

} // namespace joinery::extras::detail
