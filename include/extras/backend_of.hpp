// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/any_backend.hpp"
#include "../storage/key_value_backend.hpp"
#include "s3/detail/s3_settings.hpp"
#include "s3/s3_options.hpp"

#include <concepts>
#include <cstdlib>
#include <memory>
#include <stdexcept>
#include <string>

namespace joinery::extras {

class postgres;
class s3;
class sqlite;

namespace detail {

/// Null if the URL is for another adapter.
template <class Store>
std::shared_ptr<storage::key_value> store_at(const std::string& url) {
    if constexpr (std::same_as<Store, postgres>) {
        if (!url.starts_with("postgres://") && !url.starts_with("postgresql://")) return nullptr;
        return std::make_shared<Store>(url);
    } else if constexpr (std::same_as<Store, sqlite>) {
        if (!url.starts_with("sqlite:")) return nullptr;
        return std::make_shared<Store>(url.substr(url.starts_with("sqlite://") ? 9 : 7));
    } else {
        static_assert(std::same_as<Store, extras::s3>, "a backend needs postgres, s3 or sqlite");
        if (!url.starts_with("s3://")) return nullptr;
        const std::string path = url.substr(5) + (url.ends_with('/') ? "" : "/");
        s3_options with;
        const detail::s3::settings aws(with);
        auto profile = aws.profile();
        const std::string endpoint = aws.first_of({"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"});
        const std::size_t slash = path.find('/');
        if (endpoint.empty() || url.find_first_of(":@?#", 5) != url.npos || slash == 0 ||
            slash == url.npos)
            throw std::invalid_argument(
                "--data: needs s3://BUCKET[/PREFIX] and AWS_ENDPOINT_URL_S3 or AWS_ENDPOINT_URL");
        profile.emplace("region", with.region);
        with.region = aws.first_of({"AWS_REGION", "AWS_DEFAULT_REGION"}, profile["region"]);
        with.tls.ca_file = aws.first_of({"AWS_CA_BUNDLE"}, profile["ca_bundle"]);
        // Not HTTPS_PROXY, which is often set for other traffic than that to the bucket.
        with.tls.proxy = aws.first_of({"JOINERY_S3_PROXY"});
        const std::string tls_1_2 = aws.first_of({"JOINERY_S3_ALLOW_TLS_1_2"}, "false");
        if (tls_1_2 != "true" && tls_1_2 != "false")
            throw std::invalid_argument("--data: JOINERY_S3_ALLOW_TLS_1_2 is true or false");
        with.allow_tls_1_2 = tls_1_2 == "true";
        if (slash + 1 < path.size()) with.prefix = path.substr(slash + 1);
        return std::make_shared<Store>(
            endpoint + (endpoint.ends_with('/') ? "" : "/") + path.substr(0, slash), with);
    }
}

} // namespace detail

/// For host_parts::open_backend: the backend of a member, if one of the adapters knows the URL.
template <class... Stores>
storage::any_backend backend_of(const std::string& url, const std::string& name) {
    for (const auto& store : {detail::store_at<Stores>(url)...})
        if (store) return storage::key_value_backend(store, "members/" + name + "/");
    return {};
}

} // namespace joinery::extras
