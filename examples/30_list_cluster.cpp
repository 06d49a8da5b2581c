// SPDX-License-Identifier: Apache-2.0
// Three servers keep many shopping lists in one durable replica, and need no database. A device of
// example 27 syncs with any of them, at PORT/NAME. See "Several servers" in docs/core/sync.md.
//
//     cluster="--expect 3 --seed 127.0.0.1:7001 --seed 127.0.0.1:7002"
//     ./server $cluster --name a --listen 127.0.0.1:7001 --http 127.0.0.1:8001 & # and b, and c
//     ./device phone lease sync 8001/groceries
#include "service/http.hpp"

#include <joinery/crdt/g_map.hpp>
#include <joinery/crdt/or_set.hpp>
#include <joinery/crdt/struct.hpp>
#include <joinery/extras/shared_replica.hpp>
#include <joinery/gossip/sync.hpp>

#include <httplib.h>

#include <chrono>
#include <iostream>
#include <map>
#include <mutex>
#include <span>
#include <string>
#include <vector>

using namespace joinery;
using namespace std::chrono_literals;

using list = crdt::or_set<std::string>;
using list_map = crdt::g_map<std::string, list>;
constexpr auto durable = gossip::by::majority_stored;

struct all_lists {
    list_map lists;
    static constexpr std::string_view schema_name = "all_lists";
};

// A list that devices have asked for. A majority has stored all of `document`, except for the
// `pending` updates. Every reply waits for those: even a request without news, such as a repeated
// one, tells the device that the server has its changes.
struct open_list {
    gossip::document<list> document;
    list arrived; // what the replica has gained since the last request
    std::vector<extras::update_handle> pending;
};

class list_server {
public:
    explicit list_server(extras::host& host) : replica_(host) {
        replica_.on_change([this](const all_lists& delta) { note_arrivals(delta); });
    }
    const auto& replica() const { return replica_; }

    std::vector<std::byte> answer(const std::string& name, std::span<const std::byte> request) {
        std::unique_lock lock(mutex_);
        open_list& served = open(name);

        // What came from a peer or from the disk may be on that one disk, so it is stored again.
        const list arrived = crdt::difference(served.arrived, served.document.state());
        if (!crdt::is_bottom(arrived)) store(name, served, arrived);
        served.document.merge(arrived);
        served.arrived = {};

        auto reply = served.document.answer(request, [&](const list& news) {
            store(name, served, news); // check permissions before this
            return true;
        });
        const auto pending = served.pending;
        if (crdt::is_bottom(served.document.state())) open_.erase(name); // anyone can invent names
        lock.unlock();

        for (const auto& update : pending)
            if (!update.wait(durable, 2s)) throw service::http_error(503, "no majority");
        return reply;
    }

private:
    open_list& open(const std::string& name) {
        if (const auto found = open_.find(name); found != open_.end()) return found->second;

        // All servers derive the same id, so a device can change servers, but not lists.
        const gossip::sync_options options{.server_id = crdt::replica_id::of(name, 0).value};
        list stored = replica_.read([&](const all_lists& all) {
            const list* found = all.lists.find(name);
            return found != nullptr ? *found : list{};
        });
        open_list opened{gossip::document<list>({}, options), std::move(stored), {}};
        return open_.emplace(name, std::move(opened)).first->second;
    }

    void store(const std::string& name, open_list& served, const list& delta) {
        std::erase_if(served.pending, [](const auto& each) { return each.acknowledged(durable); });
        served.pending.push_back(replica_.merge_local({list_map::lift(name, delta)}));
    }

    void note_arrivals(const all_lists& delta) {
        const std::lock_guard lock(mutex_);
        for (const auto& [name, change] : delta.lists)
            if (const auto found = open_.find(name); found != open_.end())
                crdt::merge(found->second.arrived, change);
    }

    std::mutex mutex_;
    std::map<std::string, open_list> open_;
    extras::shared_replica<all_lists> replica_; // ends first, since its callback uses the others
};

int main(int argc, char** argv) try {
    extras::host host(argc, argv, "Serves POST /NAME/sync on --http ADDRESS:PORT, to anyone.");
    const std::string address = host.argument("http", "127.0.0.1:8080");
    list_server server(host);
    // On a new disk, it would answer from empty lists until then.
    if (!server.replica().wait_until_caught_up()) return 0; // a signal came first

    httplib::Server http;
    service::configure(http);
    const gossip::sync_options limits;
    http.set_payload_max_length(limits.max_message + limits.max_entry);
    http.Post("/([^/]{1,100})/sync", [&](const auto& request, auto& response) {
        const std::string name = service::checked_name(request.matches[1]);
        const auto reply = server.answer(name, std::as_bytes(std::span(request.body)));
        response.set_content(reinterpret_cast<const char*>(reply.data()), reply.size(),
                             "application/octet-stream");
    });

    const service::listener listener(http, address);
    while (server.replica().wait_for_signal(1s) == 0) // throws if the replica has failed
        if (listener.ends_within(0s)) throw std::runtime_error("the HTTP server has failed");
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
