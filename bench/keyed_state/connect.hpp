// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../tests/extras/s3/s3_server.hpp"
#include "folder_store.hpp"

#include <extras/s3/s3.hpp>

#include <memory>
#include <string>

namespace joinery::bench::keyed {

/// `where` is the absolute path of a folder, or else the URL of an s3_server's bucket.
inline std::unique_ptr<storage::key_value> connect(const std::string& where) {
    using extras_test::s3_server;
    if (where.starts_with('/')) return std::make_unique<folder_store>(where);
    return std::make_unique<extras::s3>(
        where, extras::s3_options{.credentials = {s3_server::access_key, s3_server::secret_key}});
}

} // namespace joinery::bench::keyed
