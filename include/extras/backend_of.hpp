// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/any_backend.hpp"
#include "../storage/key_value_backend.hpp"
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

inline std::string variable_or(const char* name, const std::string& otherwise) {
    const char* const value = std::getenv(name);
    return value != nullptr && *value != '\0' ? value : otherwise;
}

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
        const std::string endpoint = variable_or("AWS_ENDPOINT_URL", "");
        const std::size_t slash = path.find('/');
        if (endpoint.empty() || url.find_first_of(":@?#", 5) != url.npos || slash == 0 ||
            slash == url.npos)
            throw std::invalid_argument("--data: needs s3://BUCKET[/PREFIX] and AWS_ENDPOINT_URL");
        s3_options with{.region = variable_or("AWS_REGION", "us-east-1"),
                        .credentials_file = variable_or("AWS_SHARED_CREDENTIALS_FILE", "")};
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
