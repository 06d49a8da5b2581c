// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../curl/curl_options.hpp"

#include <cstddef>
#include <string>

namespace joinery::extras {

struct s3_credentials {
    std::string access_key = {};
    std::string secret_key = {};
    std::string session_token = {}; ///< of temporary credentials
};

/// Each call takes `credentials` if they are set, else reads `credentials_file` if that is set,
/// else AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN. Nothing else is asked.
struct s3_options {
    std::string region = "us-east-1";
    std::string prefix = "joinery/"; ///< of the objects' names; at most 128 bytes
    s3_credentials credentials = {};
    std::string credentials_file = {}; ///< in the format of ~/.aws/credentials
    std::string profile = "default";   ///< its section
    curl_options tls = {};
    bool allow_tls_1_2 = false;
    std::size_t connections = 16; ///< requests in flight, 1 to 256
};

} // namespace joinery::extras
