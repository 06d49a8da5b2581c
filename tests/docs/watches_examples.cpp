// SPDX-License-Identifier: Apache-2.0
// The fixture for the examples of docs/core/engine.md.
#include "own_folder.hpp"

#include <chrono>
#include <cstddef>
#include <future>
#include <map>
#include <string>

#include <crdt/lww_map.hpp>
#include <doctest/doctest.h>
#include <extras/shared_replica.hpp>

namespace watches_examples {

namespace extras = joinery::extras;
namespace gossip = joinery::gossip;

struct service {
    BOOST_HANA_DEFINE_STRUCT(service, (joinery::crdt::lww_map<std::string, std::string>, flags));
    bool operator==(const service&) const = default;
};

struct surroundings : docs_test::own_folder {
    static extras::host_settings settings() {
        extras::host_settings made;
        made.name = "anna";
        made.listen = "127.0.0.1:0";
        made.data = "data";
        made.expect = 1;
        made.linger = std::chrono::milliseconds(0);
        return made;
    }
    static gossip::identity identity() {
        gossip::identity made;
        made.name = "bert";
        made.entropy.fill(std::byte{1});
        return made;
    }
    static void set_flag(gossip::replica<service>& at, const std::string& key,
                         const std::string& value) {
        const auto stamp = at.next_stamp(1'700'000'000'000);
        at.update(&service::flags,
                  [&](auto& flags, auto me) { return flags.put(me, stamp, key, value); });
    }

    extras::shared_replica<service> shared{settings()};
    gossip::replica<service> replica{identity()};
};

#if __has_include("watches_examples.inc")
#include "watches_examples.inc"
#endif

} // namespace watches_examples
