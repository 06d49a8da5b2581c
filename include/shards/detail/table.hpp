// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../crdt/g_set.hpp"
#include "../../crdt/lww_map.hpp"
#include "../../crdt/struct.hpp"
#include "../../gossip/replica.hpp"
#include "format.hpp"
#include "segment.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace joinery::shards::detail {

struct listing {
    std::string zone = {};
    std::uint32_t weight = 1;
    bool is_draining = false;
    detail::layout layout = {};

    template <class Archive>
    void serialize(Archive& archive) {
        archive(zone, weight, is_draining, layout);
    }
    friend auto operator<=>(const listing&, const listing&) = default;
};

struct table_state {
    using listings = crdt::lww_map<std::string, listing>;
    using founding = std::pair<std::uint32_t, crdt::replica_id>; ///< a fingerprint; a dot's id
    BOOST_HANA_DEFINE_STRUCT(table_state, (listings, members), (crdt::g_set<founding>, foundings));
    static constexpr std::string_view schema_name = "shard_table";
    bool operator==(const table_state&) const = default;
};

/// Who is to hold shards, and which dots make a copy complete. Its replica also is the member's
/// failure detector, and carries the channels.
///
/// Invariant  entries of another layout do not count. Stamps count the changes of an entry, so no
///            clock can keep a member from being listed.
class table {
public:
    static constexpr std::size_t max_listed = 1024;

    table(const gossip::identity& who, const gossip::config& settings, const detail::layout& its)
        : replica(without_log(who), for_shards(settings)), layout_(its), name_(settings.name) {}

    gossip::replica<table_state> replica;
    std::map<std::string, listing> listed;
    std::map<std::string, detail::layout> foreign; ///< listed with another layout
    causal_context founding;

    /// Changes if the files are new, copied or outdated.
    crdt::replica_id life() const { return joinery_stored_id_of(replica); }

    /// Brings the members above up to date. False if the replica has not changed.
    bool refresh() {
        const bool is_due = awaits_listings_ && has_foundings() && replica.caught_up();
        if (seen_ == replica.root() && !is_due) return false;
        seen_ = replica.root();
        listed.clear();
        foreign.clear();
        replica.state().members.for_each([&](const std::string& name, const listing& its) {
            if (listed.size() + foreign.size() >= max_listed) return;
            if (its.layout == layout_)
                listed.emplace(name, its);
            else
                foreign.emplace(name, its.layout);
        });
        // A founding can overtake the listings, and would make a joiner the only owner of all.
        if (is_due || listed.size() > listed.count(name_)) awaits_listings_ = false;
        if (awaits_listings_) return true;
        for (const auto& [fingerprint, id] : replica.state().foundings)
            if (fingerprint == layout_.fingerprint()) founding.add({id, 1});
        return true;
    }

    /// Lists a member, or unlists it.
    void assign(const std::string& name, const std::optional<listing>& its) {
        replica.update(&table_state::members, [&](auto& members, crdt::replica_id me) {
            const crdt::stamp_t stamp = members.stamp(name) + 1;
            return its ? members.put(me, stamp, name, *its) : members.erase(me, stamp, name);
        });
    }
    void found(crdt::replica_id id) {
        awaits_listings_ = false;
        replica.update(&table_state::foundings, [&](auto& foundings, crdt::replica_id me) {
            return foundings.add(me, {layout_.fingerprint(), id});
        });
    }

private:
    bool has_foundings() const { return !replica.state().foundings.empty(); }
    static gossip::identity without_log(const gossip::identity& who) {
        gossip::identity made;
        made.expect = who.expect;
        made.entropy = who.entropy;
        made.started_ms = who.started_ms;
        for (const auto& each : who.stored)
            if (!segment_number(each.name)) made.stored.push_back(each);
        return made;
    }
    static gossip::config for_shards(gossip::config settings) {
        settings.cluster += "/shards";
        if (!settings.accepted_cluster.empty()) settings.accepted_cluster += "/shards";
        if (settings.max_messages == 0) settings.max_messages = 64; // each is polled at once
        return settings;
    }

    detail::layout layout_;
    std::string name_;
    bool awaits_listings_ = !has_foundings();
    std::optional<wire::digest> seen_;
};

} // namespace joinery::shards::detail
