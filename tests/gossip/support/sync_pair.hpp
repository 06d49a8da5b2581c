// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <crdt/g_map.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/struct.hpp>
#include <gossip/sync.hpp>

#include <algorithm>
#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

// A state to sync, and a session without faults.
namespace sync_pair {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace wire = joinery::wire;
using bytes = std::vector<std::byte>;
using gossip::sync_status;

using note_map = crdt::or_map<std::string, crdt::mv_register<std::string>>;
using folder_map = crdt::g_map<std::string, crdt::or_set<int>>;
using setting_map = crdt::lww_map<int, int>;
struct notebook {
    BOOST_HANA_DEFINE_STRUCT(notebook, (note_map, notes), (crdt::or_set<int>, tags),
                             (folder_map, folders), (setting_map, settings));
    static constexpr std::string_view schema_name = "notebook";
    bool operator==(const notebook&) const = default;
};
using document = gossip::document<notebook>;

constexpr crdt::replica_id phone{1};
constexpr crdt::replica_id laptop{2};

inline notebook put(document& in, crdt::replica_id self, const std::string& key,
                    const std::string& text) {
    return in.update(self, &notebook::notes, [&](note_map& notes, auto as) {
        return notes.update(as, key, [&](auto& note, auto id) { return note.assign(id, text); });
    });
}
inline notebook tag(document& in, crdt::replica_id self, int number) {
    return in.update(self, &notebook::tags,
                     [&](auto& tags, auto as) { return tags.add(as, number); });
}
inline notebook untag(document& in, crdt::replica_id self, int number) {
    return in.update(self, &notebook::tags,
                     [&](auto& tags, auto as) { return tags.remove(as, number); });
}
inline notebook file_under(document& in, crdt::replica_id self, const std::string& folder,
                           int item) {
    return in.update(self, &notebook::folders, [&](folder_map& folders, auto as) {
        return folders.update(as, folder, [&](auto& set, auto id) { return set.add(id, item); });
    });
}

/// Gives two documents shared entries, and differences of each kind in each direction.
inline void diverge(document& client, document& server, int shared, int differing) {
    for (int i = 0; i < shared; ++i) {
        client.merge(put(server, laptop, "note " + std::to_string(i), "shared"));
        client.merge(tag(server, laptop, i));
    }
    for (int i = 0; i < 2 * differing; ++i) {
        document& side = i % 2 == 0 ? client : server;
        const crdt::replica_id self = i % 2 == 0 ? phone : laptop;
        put(side, self, "note " + std::to_string(i), "a draft that the other never sees");
        put(side, self, "note " + std::to_string(i), "changed");
        untag(side, self, i);
        file_under(side, self, "inbox", i);
        side.update(self, &notebook::settings,
                    [&](auto& settings, auto as) { return settings.put(as, 1, i, i); });
    }
}

struct result {
    sync_status status = sync_status::running;
    std::string reason;
    std::size_t round_trips = 0;
    std::size_t traffic = 0;
    std::size_t longest = 0;
};

template <class State>
result sync_through(gossip::document<State>& client,
                    const std::function<bytes(const bytes&)>& post) {
    result all;
    gossip::sync_session session(client, 7);
    while (const auto request = session.request()) {
        const bytes reply = post(*request);
        session.receive(reply);
        ++all.round_trips;
        all.traffic += request->size() + reply.size();
        all.longest = std::max(all.longest, std::max(request->size(), reply.size()));
    }
    all.status = session.status();
    all.reason = session.reason();
    return all;
}
template <class Client, class Server>
result sync_with(gossip::document<Client>& client, gossip::document<Server>& server) {
    return sync_through(client, [&](const bytes& request) { return server.answer(request); });
}

} // namespace sync_pair
