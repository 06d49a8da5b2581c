// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

namespace joinery::extras {

/// Files are in PEM format, and are read for each new connection.
struct curl_options {
    std::string ca_file = {}; ///< who may sign the server's certificate; empty: the system's
    std::string certificate_file = {}; ///< the client's; empty: none
    std::string key_file = {};
    std::string key_password = {};
    std::string proxy = {}; ///< as http://proxy:3128; empty: none, whatever the environment says
};

} // namespace joinery::extras
