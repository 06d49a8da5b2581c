// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../storage/key_value_types.hpp"
#include "../s3_options.hpp"

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <string>
#include <string_view>

namespace joinery::extras::detail::s3 {

/// Whether a header can carry it as it is.
inline bool is_token(std::string_view text) {
    return std::ranges::all_of(text, [](char c) { return c > ' ' && c < 127; });
}

inline s3_credentials credentials_in(const std::string& file, const std::string& profile) {
    std::string text(std::size_t{1} << 16U, '\0');
    text.resize(static_cast<std::size_t>(std::ifstream(file).read(text.data(), 1 << 16).gcount()));
    if (text.size() == std::size_t{1} << 16U) return {};
    std::istringstream lines(text);
    s3_credentials found;
    bool is_ours = false;
    for (std::string line; std::getline(lines, line);) {
        std::erase_if(line, [](char c) { return c == ' ' || c == '\t' || c == '\r'; });
        if (line.starts_with('[')) is_ours = line.starts_with('[' + profile + ']');
        if (!is_ours) continue;
        const std::string value = line.substr(line.find('=') + 1);
        if (line.starts_with("aws_access_key_id=")) found.access_key = value;
        if (line.starts_with("aws_secret_access_key=")) found.secret_key = value;
        if (line.starts_with("aws_session_token=")) found.session_token = value;
    }
    return found;
}

/// Throws storage::store_error if there are none.
inline s3_credentials current_credentials(const s3_options& with) {
    const auto variable = [](const char* name) {
        const char* value = std::getenv(name);
        return std::string(value == nullptr ? "" : value);
    };
    s3_credentials found = with.credentials;
    std::string source = "the options";
    if (found.access_key.empty() && found.secret_key.empty()) {
        const bool has_file = !with.credentials_file.empty();
        source = has_file ? "[" + with.profile + "] of " + with.credentials_file
                          : "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
        found = has_file ? credentials_in(with.credentials_file, with.profile)
                         : s3_credentials{variable("AWS_ACCESS_KEY_ID"),
                                          variable("AWS_SECRET_ACCESS_KEY"),
                                          variable("AWS_SESSION_TOKEN")};
    }
    if (found.access_key.empty() || found.secret_key.empty() ||
        !is_token(found.access_key + found.session_token))
        throw storage::store_error(storage::store_error::cause::denied,
                                   "s3: no usable credentials in " + source);
    return found;
}

} // namespace joinery::extras::detail::s3
