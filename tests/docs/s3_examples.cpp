// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/s3.md take for granted, and then the examples.
#include "../extras/scratch.hpp"
#include "../extras/scripted_http.hpp"
#include "../extras/whole_files.hpp"

#include <extras/s3/s3.hpp>

#include <doctest/doctest.h>
#include <string>

namespace extras = joinery::extras;
namespace storage = joinery::storage;

namespace {

std::string url, credentials_file;

/// A server that is too busy to answer.
struct surroundings {
    extras_test::scratch folder;
    extras_test::scripted_http server{
        [](const std::string&) { return extras_test::scripted_http::reply(503, ""); }};

    surroundings() {
        url = server.url();
        credentials_file = (folder.path() / "credentials").string();
        extras_test::write_file(credentials_file,
                                "[default]\naws_access_key_id=a\naws_secret_access_key=b\n");
    }
};

} // namespace

#undef TEST_CASE
#define TEST_CASE(name) TEST_CASE_FIXTURE(surroundings, name)
#if __has_include("s3_examples.inc")
#include "s3_examples.inc"
#endif
