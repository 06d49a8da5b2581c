// SPDX-License-Identifier: Apache-2.0
// Sets of documents on simulated disks, and connections that carry their bytes.
#pragma once

#include "../../support/disk.hpp"

#include <joinery/crdt/mv_register.hpp>
#include <joinery/crdt/or_map.hpp>
#include <joinery/crdt/text.hpp>
#include <joinery/gossip/document_set.hpp>
#include <joinery/storage/file_backend.hpp>

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace linked_sets {

using namespace joinery;
using gossip::document_status;
using gossip::right;
using gossip::detail::sets::set_access;
using bytes = std::vector<std::byte>;
using strings = std::vector<std::string>;

struct note {
    crdt::or_map<std::string, crdt::mv_register<std::string>> fields;
    crdt::text body;

    bool operator==(const note&) const = default;
};

using note_set = gossip::document_set<note>;
using permissions = gossip::permissions<note>;

inline const permissions everything{.user = "anna", .everywhere = right::erase};

/// A machine with one set, in the folder "/set" of its disk.
struct node {
    testing::disk disk;
    gossip::set_options options;
    std::uint64_t seed;
    std::optional<note_set> set;

    explicit node(std::uint64_t number, gossip::set_options given = {})
        : disk(number), options(std::move(given)), seed(number << 32U) {
        start();
    }
    node(const node&) = delete;
    node& operator=(const node&) = delete;
    ~node() = default;

    note_set* operator->() { return &*set; }
    gossip::detail::sets::library& inside() { return set_access::hub_of(*set).documents(); }
    auto backend() { return storage::basic_file_backend("/set", 1U << 30U, disk.files()); }

    void start() { set.emplace(backend(), gossip::test_seed{++seed}, options); }
    void restart() {
        set.reset();
        start();
    }
    /// Cuts the power. The set writes nothing more.
    void crash() {
        disk.stop_after(0);
        set.reset();
        disk.cut_power();
    }

    note put(std::string_view name, const std::string& key, const std::string& value = "x") {
        return set->open(name)->update(&note::fields, [&](auto& fields, auto id) {
            return fields.update(id, key,
                                 [&](auto& cell, auto me) { return cell.assign(me, value); });
        });
    }
    note type(std::string_view name, std::string_view letters) {
        return set->open(name)->update(&note::body, [&](crdt::text& body, auto id) {
            return body.insert(id, body.size(), letters);
        });
    }
    note state(std::string_view name) { return set->open(name)->state(); }
    strings keys(std::string_view name) { return state(name).fields.keys(); }
    strings changed() {
        strings names;
        while (auto name = set->poll_changed()) names.push_back(std::move(*name));
        return names;
    }
};

struct as_server {};

/// Both links of a connection, and the bytes that are under way.
struct connection {
    node& client;
    node& server;
    bytes to_client, to_server;
    std::string all_to_client, all_to_server; ///< since its beginning
    gossip::set_link client_end, server_end;

    connection(node& from, node& to, permissions granted = everything)
        : client(from),
          server(to),
          client_end(from->connect(sender(to_server, all_to_server))),
          server_end(to->serve(std::move(granted), sender(to_client, all_to_client))) {}
    connection(node& from, node& to, as_server)
        : client(from),
          server(to),
          client_end(from->connect(sender(to_server, all_to_server))),
          server_end(to->serve_server(sender(to_client, all_to_client))) {}
    connection(const connection&) = delete;
    connection& operator=(const connection&) = delete;
    ~connection() = default;

    std::size_t total() const { return all_to_client.size() + all_to_server.size(); }
    bool is_up() const { return client_end.is_open() && server_end.is_open(); }

    /// Each flushes the sender and delivers its bytes; false if there were none.
    bool upward() { return deliver(client, to_server, server_end); }
    bool downward() { return deliver(server, to_client, client_end); }
    /// One round trip; false if nothing was under way.
    bool trip() {
        const bool has_sent = upward();
        return downward() || has_sent;
    }

private:
    static note_set::sender sender(bytes& under_way, std::string& log) {
        return [&](std::span<const std::byte> more) {
            under_way.insert(under_way.end(), more.begin(), more.end());
            log += gossip::detail::sets::text_of(more);
        };
    }
    static bool deliver(node& from, bytes& under_way, gossip::set_link& to) {
        from->flush();
        if (under_way.empty()) return false;
        static_cast<void>(to.receive(std::exchange(under_way, {})));
        return true;
    }
};

/// Runs the connections until nothing is under way, and returns the number of round trips.
template <class... Connections>
int rest(Connections&... all) {
    for (int trips = 0;; ++trips) {
        if (trips == 5000) throw std::logic_error("the links never come to rest");
        bool is_busy = false;
        for (connection* each : {&all...}) is_busy = each->trip() || is_busy;
        if (!is_busy) return trips;
    }
}

} // namespace linked_sets
