// SPDX-License-Identifier: Apache-2.0
// The host and the other headers that call the system, for systems.cmake.
#include <extras/detail/stores/new_version.hpp>
#include <extras/detail/system/http_client.hpp>
#include <extras/file_sink.hpp>
#include <extras/files.hpp>
#include <extras/shared_replica.hpp>

int main() { return joinery::storage::record_files().sync(1); }
