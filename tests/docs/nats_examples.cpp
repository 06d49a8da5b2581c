// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/nats.md take for granted, and then the examples.
#include "../extras/nats/nats_server.hpp"
#include "own_folder.hpp"

#include <extras/nats/nats_source.hpp>

#include <chrono>
#include <doctest/doctest.h>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

namespace nats_examples {

namespace extras = joinery::extras;

namespace {

class surroundings : public docs_test::own_folder {
public:
    surroundings() {
        can_run = extras_test::has_nats();
        if (!can_run) return;
        url = nats_.emplace(folder()).url();
        extras_test::nats_publisher publisher(url);
        for (const char* name : {"orders-0", "orders-1", "mixed"}) publisher.make(name);
        for (const char* text : {"a", "b"}) publisher.publish("orders-0.x", text);
        publisher.seal("orders-0");
    }
    ~surroundings() {
        if (can_run) CHECK(counted_ == 2);
    }

protected:
    void count(std::string_view) { ++counted_; }

    std::string url;

private:
    std::optional<extras_test::nats_server> nats_;
    int counted_ = 0;
};

} // namespace

#if __has_include("nats_examples.inc")
#include "nats_examples.inc"
#endif

} // namespace nats_examples
