// SPDX-License-Identifier: Apache-2.0
// Starts the tests' S3 server for a script, prints its URL and keys, and ends it when stdin closes.
#include "../s3/s3_server.hpp"

#include <iostream>

int main() {
    using extras_test::s3_server;
    if (s3_server::program().empty()) {
        std::cerr << "SKIPPED: it needs SeaweedFS, see scripts/setup\n";
        return 77;
    }
    const s3_server server;
    std::cout << server.url() << ' ' << s3_server::access_key << ' ' << s3_server::secret_key
              << std::endl;
    std::cin.get();
}
