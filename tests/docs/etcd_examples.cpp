// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/etcd.md take for granted, and then the examples.
#include "../extras/support/own_address.hpp"
#include "own_folder.hpp"

#include <coordination/lock.hpp>
#include <extras/advance.hpp>
#include <extras/curl/curl_transport.hpp>
#include <extras/etcd/etcd_lock_store.hpp>

#include <chrono>
#include <doctest/doctest.h>
#include <iostream>
#include <string>

namespace etcd_examples {

namespace coordination = joinery::coordination;
namespace extras = joinery::extras;
using namespace std::chrono_literals;

namespace {

const std::string password = "sesame";
const std::string address = extras_test::own_address() + ":2377"; // nothing listens there

} // namespace

using surroundings = docs_test::own_folder;

#if __has_include("etcd_examples.inc")
#include "etcd_examples.inc"
#endif

} // namespace etcd_examples
