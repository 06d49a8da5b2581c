// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../joinery/workload.hpp"
#include "orders.hpp"

#include <crdt/lww_map.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/row_map.hpp>
#include <crdt/struct.hpp>
#include <crdt/text.hpp>
#include <gossip/sync.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

// The state of all documents in this folder, and its updates.
namespace joinery::bench::driver {

struct card {
    BOOST_HANA_DEFINE_STRUCT(card, (crdt::text, body));
    bool operator==(const card&) const = default;
};
using note_map = crdt::or_map<std::string, crdt::mv_register<std::string>>;
using setting_map = crdt::lww_map<std::string, std::string>;
using card_map = crdt::row_map<std::string, card>;

struct workspace {
    BOOST_HANA_DEFINE_STRUCT(workspace, (note_map, notes), (crdt::or_set<std::string>, tags),
                             (setting_map, settings), (card_map, cards));
    bool operator==(const workspace&) const = default;
};
using document = gossip::document<workspace>;

/// All updates have this type, so that a document's `update` is compiled once.
using edit = std::function<workspace(workspace&, crdt::replica_id)>;

/// The id of the measured updates. It has not written before them.
inline const crdt::replica_id newcomer = writer_id(~std::uint64_t{0});

inline const std::string open_card = "7";

inline edit typing(std::size_t at, std::string letters) {
    return [at, letters = std::move(letters)](workspace& state, crdt::replica_id self) {
        const auto insert = [&](auto& body, auto id) { return body.insert(id, at, letters); };
        workspace delta;
        delta.cards = state.cards.update(self, open_card, &card::body, insert);
        return delta;
    };
}

inline edit writing_note(std::uint64_t key_number, std::uint64_t value_number) {
    return [key = key_of(key_number), value = value_of(value_number)](workspace& state,
                                                                      crdt::replica_id self) {
        const auto assign = [&](auto& note, auto id) { return note.assign(id, value); };
        workspace delta;
        delta.notes = state.notes.update(self, key, assign);
        return delta;
    };
}

/// Of five entries, three are notes, one is a tag and one a setting.
inline workspace with_entries(std::uint64_t entries, std::uint64_t writers) {
    workspace state;
    for (std::uint64_t i = 0; i < entries; ++i) {
        const crdt::replica_id writer = writer_id(i / 5 % writers);
        if (i % 5 < 3)
            writing_note(i, i)(state, writer);
        else if (i % 5 == 3)
            state.tags.add(writer, key_of(i));
        else
            state.settings.put(writer, stamp_of(i), key_of(i), value_of(i));
    }
    return state;
}

/// Overwrites random notes of with_entries(). The same `first` gives the same updates.
inline std::vector<edit> overwrites(std::uint64_t entries, std::uint64_t first,
                                    std::uint64_t count) {
    std::vector<edit> edits;
    for (std::uint64_t i = first; i < first + count; ++i)
        edits.push_back(writing_note(mix(i) % (entries / 5) * 5, ~i));
    return edits;
}

/// A document as an app has it after a start: decoded, so that it shares nothing, and indexed.
inline document opened(const bytes& saved) {
    document loaded(wire::decode<workspace>(saved));
    loaded.fingerprint();
    return loaded;
}

struct traffic {
    std::size_t round_trips = 0;
    std::size_t size = 0; ///< in bytes, of both directions
};

/// Runs a session to its end.
inline traffic sync(document& client, document& server) {
    traffic total;
    gossip::sync_session session(client, 1);
    while (const auto request = session.request()) {
        const bytes reply = server.answer(*request);
        session.receive(reply);
        total.round_trips += 1;
        total.size += request->size() + reply.size();
    }
    require(session.status() == gossip::sync_status::done, "a sync is not done");
    return total;
}

inline void require_equal(document& one, document& other) {
    require(one.state() == other.state() && one.fingerprint() == other.fingerprint(),
            "two documents differ");
}

inline void add_digests(figures& measured, document& result) {
    measured.add_digest("digest-state", digest_of_bytes(wire::encode(result.state())));
    measured.add_digest("digest-fingerprint", result.fingerprint().lo);
}

} // namespace joinery::bench::driver
