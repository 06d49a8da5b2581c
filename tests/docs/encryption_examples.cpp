// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/encryption.md take for granted, and then the examples.
#include "../extras/support/whole_files.hpp"
#include "own_folder.hpp"

#include <extras/encoded_backend.hpp>
#include <extras/encoded_store.hpp>
#include <extras/host.hpp>
#include <extras/job_archive.hpp>
#include <extras/sodium/sodium_keys.hpp>
#include <extras/sqlite/sqlite.hpp>
#include <extras/zstd/zstd_compressor.hpp>

#include <cassert>
#include <doctest/doctest.h>
#include <iostream>
#include <string>

namespace encryption_examples {

namespace extras = joinery::extras;

struct surroundings : docs_test::own_folder {
    surroundings() { extras_test::write_file("./keys", std::string(64, 'a')); }

    static constexpr int argc = 3;
    const char* argv[argc] = {"shop", "--listen", "127.0.0.1:0"};
};

#if __has_include("encryption_examples.inc")
#include "encryption_examples.inc"
#endif

} // namespace encryption_examples
