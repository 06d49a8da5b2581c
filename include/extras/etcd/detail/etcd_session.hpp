// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../detail/system/http_client.hpp"
#include "../../detail/system/http_connection.hpp"
#include "../../detail/system/json_text.hpp"
#include "etcd_json.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras {

/// How to reach etcd, and as whom.
struct etcd_options {
    /// A curl_transport, for TLS. None: plain HTTP.
    std::function<std::unique_ptr<detail::http_connection>(const std::string& member)> transport =
        {};
    std::string user = {}; ///< empty: no authentication
    std::string password = {};
};

/// What no retry can fix: a wrong password or certificate, a missing permission, a value that is
/// too large, a full database.
struct etcd_error : std::runtime_error {
    using std::runtime_error::runtime_error;
};

namespace detail::etcd {

struct reply {
    bool is_ok = false;
    bool is_sent = false;   ///< if not ok: it may have had its effect all the same
    std::uint64_t code = 0; ///< gRPC's, if etcd itself has refused
    json body = {};
    std::string reason = {};
};

/// The status codes of gRPC that matter here.
inline constexpr std::uint64_t invalid_argument = 3, permission_denied = 7, resource_exhausted = 8,
                               out_of_range = 11, unauthenticated = 16;

/// Calls to the members of one cluster.
///
/// State      the member in use, a connection to it, and the auth token.
/// Invariant  a request is sent again only if etcd has refused its token. After any other failure
///            the next call goes to the next member. No reason has the password or the token.
class session {
public:
    using clock = http_connection::clock;

    session(std::vector<std::string> members, etcd_options with)
        : members_(std::move(members)), its_(std::move(with)) {
        if (members_.empty()) throw std::invalid_argument("etcd needs an address");
        for (std::string& each : members_) {
            if (each.find('@') != std::string::npos)
                throw std::invalid_argument("etcd's user and password belong in etcd_options");
            if (each.ends_with('/')) each.pop_back();
            if (its_.transport) continue;
            if (each.starts_with("https://"))
                throw std::invalid_argument("etcd over TLS needs extras::curl_transport");
            if (each.starts_with("http://")) each.erase(0, 7);
        }
        calls_ = connect();
    }

    /// Throws etcd_error.
    reply call(const std::string& path, const std::string& body, clock::time_point end) {
        for (int tries = 1;; ++tries) {
            if (needs_token_ && !its_.user.empty())
                if (reply got = authenticate(end); !got.is_ok) return got;
            reply got = interpret(calls_->post(path, body, end, token_));
            if (its_.user.empty() || !is_about_token(got)) return settle(std::move(got));
            needs_token_ = true;
            got.is_sent = false;
            if (tries == 2) return got;
        }
    }
    /// Opens a connection of its own, whose body is the stream. None if that fails.
    std::unique_ptr<http_connection> stream(const std::string& path, const std::string& body,
                                            clock::time_point end, std::string& reason) {
        auto made = connect();
        http_answer got = made->begin(path, body, end, token_);
        if (got.status == 200) return made;
        reason = interpret(got.status == 0 ? got : made->with_body(got, end)).reason;
        return nullptr;
    }
    /// Which member is in use.
    std::size_t member() const { return at_; }

    /// A server's words as one short line.
    std::string reason_from(std::string words) const {
        constexpr std::size_t longest = 300;
        for (const std::string& secret : {token_, its_.password}) {
            auto at = secret.empty() ? std::string::npos : words.find(secret);
            for (; at < longest; at = words.find(secret, at + 3))
                words.replace(at, secret.size(), "***");
        }
        words.resize((std::min)(words.size(), longest));
        std::replace_if(words.begin(), words.end(), is_control, ' ');
        return "etcd " + members_[at_] + ": " + words;
    }

private:
    static bool is_control(unsigned char each) { return each < 32 || each == 127; }
    static bool has(const reply& got, std::string_view words) {
        return got.code != 0 && text(got.body, "message").find(words) != std::string::npos;
    }
    static bool is_about_token(const reply& got) {
        return got.code == unauthenticated || has(got, "invalid auth token") ||
               has(got, "user name is empty") || has(got, "revision of auth store is old") ||
               has(got, "revision in header is old");
    }

    std::unique_ptr<http_connection> connect() const {
        if (its_.transport) return its_.transport(members_[at_]);
        return std::make_unique<http_client>(members_[at_]);
    }
    reply authenticate(clock::time_point end) {
        reply got = interpret(calls_->post("/v3/auth/authenticate",
                                           "{\"name\":" + json_string(its_.user) +
                                               ",\"password\":" + json_string(its_.password) + "}",
                                           end));
        // Programs get their passwords before the cluster begins to ask for them.
        if (has(got, "authentication is not enabled")) got.is_ok = true;
        got.is_sent = false;
        if (!got.is_ok) return settle(std::move(got));
        token_ = text(got.body, "token");
        std::erase_if(token_, is_control);
        needs_token_ = false;
        return got;
    }
    /// Also turns to the next member if this one has failed.
    reply interpret(const http_answer& got) {
        reply made{false, got.is_sent, 0, parse_json(got.body)};
        made.is_ok = got.status == 200 && number(made.body, "header.revision") != 0;
        if (!made.is_ok) {
            if (got.status != 200) made.code = number(made.body, "code");
            constexpr std::uint64_t greatest_code = 16;
            if (made.code > greatest_code) made.code = 0;
            made.reason = reason_from(got.status == 0  ? got.error
                                      : made.code != 0 ? text(made.body, "message")
                                                       : "HTTP " + std::to_string(got.status) +
                                                             ", not from etcd's API: " + got.body);
        }
        const bool is_rejected =
            got.is_permanent || (made.code == 0 && got.status >= 300 && got.status < 500 &&
                                 got.status != 408 && got.status != 429);
        // One member with a bad certificate or a wrong address leaves the others to answer.
        rejections_ = is_rejected ? rejections_ + 1 : 0;
        if (made.is_ok || made.code == out_of_range || is_about_token(made) ||
            has(made, "authentication is not enabled"))
            return made;
        at_ = (at_ + 1) % members_.size();
        calls_ = connect();
        return made;
    }
    reply settle(reply got) const {
        if (rejections_ >= members_.size() || got.code == invalid_argument ||
            got.code == permission_denied || got.code == unauthenticated ||
            (got.code == resource_exhausted && !has(got, "too many requests")))
            throw etcd_error(got.reason);
        return got;
    }

    std::vector<std::string> members_;
    etcd_options its_;
    std::size_t at_ = 0;
    std::size_t rejections_ = 0; ///< by one member after another
    std::unique_ptr<http_connection> calls_;
    std::string token_;
    bool needs_token_ = true;
};

} // namespace detail::etcd
} // namespace joinery::extras
