// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../curl/curl_options.hpp"

#include <cstddef>
#include <functional>
#include <string>

namespace joinery::extras {

struct s3_credentials {
    std::string access_key = {};
    std::string secret_key = {};
    std::string session_token = {}; ///< of temporary credentials
};

/// Each call takes the first that is set of `credentials`, `credentials_provider`,
/// `credentials_file` and `profile`, else the first provider that AWS's variables name: see
/// docs/extras/s3.md.
struct s3_options {
    std::string region = "us-east-1";
    std::string prefix = "joinery/"; ///< of the objects' names; at most 128 bytes
    s3_credentials credentials = {};
    std::string credentials_file = {}; ///< in the format of ~/.aws/credentials
    std::string profile = "default";   ///< its section, or without it one of AWS's own files
    curl_options tls = {};
    bool allow_tls_1_2 = false;
    std::size_t connections = 16; ///< requests in flight, 1 to 256
    int attempts = 8;             ///< of each request, with the first; the timeout may allow fewer
    /// Called before requests are signed, so it should cache what it fetches.
    std::function<s3_credentials()> credentials_provider = {};
    bool instance_metadata = false; ///< whether EC2's service is asked, as the last provider
};

} // namespace joinery::extras
