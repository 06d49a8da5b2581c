// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "s3_format.hpp"
#include "s3_settings.hpp"
#include "s3_transfer.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

namespace joinery::extras::detail::s3 {

/// A provider does not answer; a later request may succeed.
struct provider_down : std::runtime_error {
    using std::runtime_error::runtime_error;
};

/// Adds a hint to a request that got no connection while only the environment names a proxy.
inline void mention_proxy(reply& got, const s3_options& with) {
    constexpr const char* advice =
        " (HTTPS_PROXY is ignored: set tls.proxy, or for --data JOINERY_S3_PROXY)";
    if (got.is_sent || !with.tls.proxy.empty() || got.error.ends_with(advice)) return;
    if (!settings(with).first_of({"HTTPS_PROXY", "https_proxy"}).empty()) got.error += advice;
}

/// The credentials of one store. Keys are read for each call, and those of a role are cached.
class credentials {
public:
    /// Throws storage::store_error if there are none, and provider_down.
    s3_credentials current(const s3_options& with, deadline end) {
        using std::chrono::seconds;
        const provider from = settings(with).first_provider();
        if (from.what == provider::kind::keys) return usable(from.keys, from);
        const deadline now = deadline::clock::now();
        const seconds left =
            expires_ - std::chrono::floor<seconds>(std::chrono::system_clock::now());
        const bool is_valid = role_ && left > seconds(0);
        if (role_ && (left > std::chrono::minutes(5) || now < next_renewal_)) return *role_;
        try {
            renew(from, with, is_valid ? now + (end - now) / 2 : end);
            next_renewal_ = now + seconds(1);
        } catch (const std::runtime_error&) {
            if (!is_valid) throw;
            next_renewal_ = now + (std::min)(left, seconds(30));
        }
        return *role_;
    }
    /// For when the server calls them expired, whatever our clock says. Returns whether the next
    /// ones may differ.
    bool forget() { return std::exchange(role_, std::nullopt).has_value(); }

private:
    static s3_credentials usable(s3_credentials found, const provider& from) {
        if (found.access_key.empty() || found.secret_key.empty() ||
            !is_token(found.access_key + found.session_token))
            deny("no usable credentials from " + from.name);
        return found;
    }
    void renew(const provider& from, const s3_options& with, deadline end) {
        const std::string text = document_of(from, with, end);
        const bool is_xml = from.what == provider::kind::web_identity;
        const auto field = [&](const char* name) {
            return is_xml ? xml_text(element(text, name)) : json_member(text, name);
        };
        role_ = usable({field("AccessKeyId"), field("SecretAccessKey"),
                        field(is_xml ? "SessionToken" : "Token")},
                       from);
        const auto now = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
        expires_ = utc_time(field("Expiration")).value_or(now + std::chrono::minutes(15));
    }

    static std::string document_of(const provider& from, s3_options with, deadline end) {
        const bool is_local = from.what != provider::kind::web_identity;
        if (is_local) with.tls.proxy.clear();
        const auto ask = [&](const std::string& path, const request& asked) {
            if (asked.header.find_first_of("\r\n") != std::string::npos)
                deny("the token for " + from.name + " has a line break");
            reply got = transfer(with).fetch(from.url + path, asked, end);
            if (!is_local) mention_proxy(got, with);
            return body_of(std::move(got), from);
        };
        const std::string token = from.token_file.empty() ? from.token : text_in(from.token_file);
        if (token.empty() && !from.token_file.empty()) deny("no token in " + from.token_file);
        if (from.what == provider::kind::container)
            return ask("", {.header = token.empty() ? "" : "Authorization: " + token});
        if (from.what == provider::kind::web_identity) {
            if (from.role.empty()) deny("a web identity needs AWS_ROLE_ARN, or role_arn");
            return ask("", {.method = "POST",
                            .body = "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=" +
                                    url_encoded(from.role, false) +
                                    "&RoleSessionName=" + url_encoded(from.session, false) +
                                    "&WebIdentityToken=" + url_encoded(token, false)});
        }
        const request login{.method = "PUT", .header = "X-aws-ec2-metadata-token-ttl-seconds: 300"};
        const request read{.header = "X-aws-ec2-metadata-token: " +
                                     trimmed(ask("/latest/api/token", login))};
        const std::string roles = "/latest/meta-data/iam/security-credentials/";
        return ask(roles + trimmed(ask(roles, read)), read);
    }
    static std::string body_of(reply got, const provider& from) {
        if (got.status == 200) return std::move(got.body);
        const std::string said = from.name + ": " + got.words();
        // STS also calls a token invalid when it cannot fetch the key of the token's issuer.
        if (got.is_transient() || got.has_code({"IDPCommunicationError", "InvalidIdentityToken"}))
            throw provider_down(said);
        deny(said);
    }

    std::optional<s3_credentials> role_;
    std::chrono::sys_seconds expires_{};
    deadline next_renewal_{};
};

} // namespace joinery::extras::detail::s3
