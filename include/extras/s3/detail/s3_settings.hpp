// SPDX-License-Identifier: Apache-2.0
#pragma once

// What the options, AWS's variables and its shared files say. Nothing here sends a request.

#include "../../../storage/key_value_types.hpp"
#include "../../detail/system/descriptors.hpp"
#include "../../detail/system/text.hpp"
#include "../s3_options.hpp"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <initializer_list>
#include <map>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras::detail::s3 {

[[noreturn]] inline void deny(const std::string& why) {
    throw storage::store_error(storage::store_error::cause::denied, "s3: " + why);
}
inline std::string trimmed(std::string text) {
    text.erase(text.find_last_not_of(" \t\r\n") + 1);
    return text.erase(0, text.find_first_not_of(" \t\r\n"));
}
/// Empty if the file cannot be read, or has more than 64 KiB. Denies one in UTF-16.
inline std::string text_in(const std::string& file) {
    const auto text = small_file(file);
    if (!text && text.error() != no_small_file)
        deny("cannot read " + file + ": " + std::string(text.error()));
    return trimmed(text.value_or(""));
}

/// Without quotes around it, and without a comment that follows a blank.
inline std::string value_in(std::string text) {
    for (const char* comment : {" #", "\t#", " ;", "\t;"})
        text = text.substr(0, text.find(comment));
    text = trimmed(std::move(text));
    const bool is_quoted = text.size() > 1 && text.front() == text.back() &&
                           (text.front() == '"' || text.front() == '\'');
    return is_quoted ? text.substr(1, text.size() - 2) : text;
}

/// By their names in lower case.
using section = std::map<std::string, std::string>;
inline section section_in(std::string text, const std::string& name) {
    std::ranges::replace(text, '\r', '\n');
    std::istringstream lines(text);
    section found;
    bool is_ours = false;
    for (std::string line; std::getline(lines, line);) {
        line = trimmed(line);
        if (line.starts_with('[')) {
            is_ours = trimmed(line.substr(1, line.find(']') - 1)) == name;
        } else if (const std::size_t equals = line.find('='); is_ours && equals != line.npos) {
            std::string key = trimmed(line.substr(0, equals));
            std::ranges::transform(key, key.begin(), folded);
            found[key] = value_in(line.substr(equals + 1));
        }
    }
    return found;
}

/// Whether a container's token may go there: by TLS, to loopback, or to the agent of ECS or EKS.
inline bool is_container_url(std::string_view url) {
    if (!url.starts_with("http://")) return url.starts_with("https://");
    std::string_view host = url.substr(7, url.find('/', 7) - 7);
    if (const auto colon = host.find_last_not_of("0123456789");
        colon != host.npos && host[colon] == ':')
        host = host.substr(0, colon);
    for (const char* known :
         {"localhost", "[::1]", "169.254.170.2", "169.254.170.23", "[fd00:ec2::23]"})
        if (host == known) return true;
    return host.starts_with("127.") && host.find_first_not_of("0123456789.") == host.npos;
}

/// Credentials, or where to ask for those of a role.
struct provider {
    enum class kind : std::uint8_t { keys, web_identity, container, instance };

    std::string name; ///< for messages
    s3_credentials keys = {};
    kind what = kind::keys;
    std::string url = {}, token_file = {}, token = {}, role = {}, session = {};
};

class settings {
public:
    using variables = std::function<const char*(const char*)>;

    /// `with` must outlive this object.
    explicit settings(
        const s3_options& with, variables read = [](const char* name) { return std::getenv(name); })
        : with_(&with), read_(std::move(read)) {}

    /// The first of these variables that is not empty.
    std::string first_of(std::initializer_list<const char*> names,
                         const std::string& otherwise = {}) const {
        for (const char* name : names)
            if (const char* value = read_(name); value != nullptr && *value != '\0') return value;
        return otherwise;
    }
    /// Empty unless a profile or one of the two files is named.
    section profile() const {
        if (first_of({"AWS_SHARED_CREDENTIALS_FILE", "AWS_CONFIG_FILE"}, profile_name()).empty())
            return {};
        const std::string name = profile_name("default"), home = first_of({"HOME"}) + "/.aws/";
        section found = section_in(
            text_in(first_of({"AWS_SHARED_CREDENTIALS_FILE"}, home + "credentials")), name);
        found.merge(section_in(text_in(first_of({"AWS_CONFIG_FILE"}, home + "config")),
                               name == "default" ? name : "profile " + name));
        return found;
    }

    /// The first that is named. If it fails no other is tried, which might be of another account.
    provider first_provider() const {
        if (!(with_->credentials.access_key + with_->credentials.secret_key).empty())
            return {"the options", with_->credentials};
        if (with_->credentials_provider)
            return {"credentials_provider", with_->credentials_provider()};
        if (const std::string& file = with_->credentials_file; !file.empty())
            return {"[" + with_->profile + "] of " + file,
                    keys_in(section_in(text_in(file), with_->profile))};
        const bool names_profile = with_->profile != "default" && !with_->profile.empty();
        if (auto found = of_variables(); found && !names_profile) return *found;
        if (auto found = of_profile()) return *found;
        if (auto found = of_container()) return *found;
        if (auto found = of_instance()) return *found;
        if (names_profile) deny("no usable credentials from the profile " + with_->profile);
        deny("no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, AWS_PROFILE, or the "
             "variables of a role; see docs/extras/s3.md");
    }

private:
    std::string profile_name(const std::string& otherwise = {}) const {
        return with_->profile != "default" ? with_->profile : first_of({"AWS_PROFILE"}, otherwise);
    }
    static s3_credentials keys_in(section its) {
        return {its["aws_access_key_id"], its["aws_secret_access_key"], its["aws_session_token"]};
    }
    provider web_identity(const std::string& token_file, const std::string& role) const {
        const std::string sts = "https://sts." + with_->region + ".amazonaws.com" +
                                (with_->region.starts_with("cn-") ? ".cn" : "");
        return {.name = "STS",
                .what = provider::kind::web_identity,
                .url = first_of({"AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL"}, sts),
                .token_file = token_file,
                .role = role,
                .session = first_of({"AWS_ROLE_SESSION_NAME"}, "joinery")};
    }
    std::optional<provider> of_variables() const {
        if (const std::string id = first_of({"AWS_ACCESS_KEY_ID"}); !id.empty())
            return provider{
                "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
                {id, first_of({"AWS_SECRET_ACCESS_KEY"}), first_of({"AWS_SESSION_TOKEN"})}};
        if (const std::string file = first_of({"AWS_WEB_IDENTITY_TOKEN_FILE"}); !file.empty())
            return web_identity(file, first_of({"AWS_ROLE_ARN"}));
        return std::nullopt;
    }
    std::optional<provider> of_profile() const {
        section its = profile();
        const std::string name = "the profile " + profile_name("default");
        if (its.contains("web_identity_token_file"))
            return web_identity(its["web_identity_token_file"], its["role_arn"]);
        const bool has_keys = its.contains("aws_access_key_id") && !its.contains("role_arn");
        if (has_keys || (its.empty() && !profile_name().empty()))
            return provider{name, keys_in(its)};
        for (const char* other : {"role_arn", "credential_process", "sso_role_name"})
            if (its.contains(other))
                deny(name + " has " + other + ", which needs s3_options::credentials_provider");
        return std::nullopt;
    }
    std::optional<provider> of_container() const {
        const std::string path = first_of({"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"});
        const std::string url = path.empty() ? first_of({"AWS_CONTAINER_CREDENTIALS_FULL_URI"})
                                             : "http://169.254.170.2" + path;
        if (url.empty()) return std::nullopt;
        if (!is_container_url(url))
            deny("the container's provider needs https, loopback, or the address of ECS or EKS");
        return provider{.name = "the container's provider",
                        .what = provider::kind::container,
                        .url = url,
                        .token_file = first_of({"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"}),
                        .token = first_of({"AWS_CONTAINER_AUTHORIZATION_TOKEN"})};
    }
    std::optional<provider> of_instance() const {
        std::string url = first_of({"AWS_EC2_METADATA_SERVICE_ENDPOINT"},
                                   with_->instance_metadata ? "http://169.254.169.254" : "");
        const std::string off = first_of({"AWS_EC2_METADATA_DISABLED"});
        if (url.empty() || off == "true" || off == "True" || off == "TRUE") return std::nullopt;
        if (url.ends_with('/')) url.pop_back();
        return provider{.name = "instance metadata", .what = provider::kind::instance, .url = url};
    }

    const s3_options* with_;
    variables read_;
};

} // namespace joinery::extras::detail::s3
