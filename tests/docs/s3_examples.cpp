// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/s3.md take for granted, and then the examples.
#include "../extras/support/scripted_http.hpp"
#include "../extras/support/whole_files.hpp"
#include "own_folder.hpp"

#include <extras/s3/s3.hpp>

#include <doctest/doctest.h>
#include <string>

namespace s3_examples {

namespace extras = joinery::extras;
namespace storage = joinery::storage;

namespace {

std::string url, credentials_file;

/// A proxy that finds no server.
struct surroundings : docs_test::own_folder {
    extras_test::scripted_http server{
        [](const std::string&) { return extras_test::scripted_http::reply(404, ""); }};

    surroundings() {
        url = server.url();
        credentials_file = (folder() / "credentials").string();
        extras_test::write_file(credentials_file,
                                "[default]\naws_access_key_id=a\naws_secret_access_key=b\n");
    }
};

} // namespace

#if __has_include("s3_examples.inc")
#include "s3_examples.inc"
#endif

} // namespace s3_examples
