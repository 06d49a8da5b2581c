// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../rows.hpp"

#include <crdt/lww_map.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <gossip/engine.hpp>

#include <cstdint>
#include <string>

namespace joinery::bench {

struct watched_state {
    BOOST_HANA_DEFINE_STRUCT(watched_state, (crdt::lww_map<std::string, std::string>, flags),
                             (crdt::or_set<std::string>, online),
                             (crdt::or_map<std::string, crdt::mv_register<std::uint64_t>>, prices));
    bool operator==(const watched_state&) const = default;
};

/// Changes random keys of one field. A bare engine has the cheapest updates, so a watch adds the
/// largest share there.
template <class Field>
class watched_engine {
public:
    watched_engine(Field watched_state::*field, std::uint64_t keys) : field_(field), keys_(keys) {
        for (std::uint64_t n = 0; n < keys; ++n) write(n);
        tick();
    }
    gossip::watch_handle watch() {
        return engine_.watch(field_, [](const auto& change) { benchmark::DoNotOptimize(&change); });
    }
    void update() {
        for (int n = 0; n < 100; ++n) write(wire::mix(stamp_, 1) % keys_);
    }
    void tick() { engine_.tick(now_ += std::chrono::milliseconds(200)); }
    void deliver() {
        while (engine_.poll_event()) {}
    }
    double time(bool with_delivery) {
        double ns = 0;
        for (int turn = 0; turn < 100; ++turn) {
            const double start = thread_ns();
            update();
            if (with_delivery) deliver();
            ns += thread_ns() - start;
            tick();
            deliver();
        }
        return ns;
    }

private:
    void write(std::uint64_t n) {
        const std::string key = "key" + std::to_string(n);
        ++stamp_;
        engine_.update(field_, [&](Field& all, crdt::replica_id me) {
            if constexpr (requires { all.stamp(key); })
                return all.put(me, stamp_, key, std::to_string(stamp_));
            else if constexpr (requires { all.elements(); })
                return all.contains(key) ? all.remove(me, key) : all.add(me, key);
            else
                return all.update(me, key,
                                  [&](auto& one, auto id) { return one.assign(id, stamp_); });
        });
    }

    gossip::engine<watched_state> engine_{{.name = "anna", .incarnation = 1}, 1};
    Field watched_state::*field_;
    std::uint64_t keys_;
    std::uint64_t stamp_ = 0;
    gossip::time_point now_;
};

template <class Field>
void watch_rows_of(rows& out, const std::string& type, Field watched_state::*field) {
    for (const std::uint64_t keys : {100U, 200'000U}) {
        const std::string name = "watch, " + type + " of " + std::to_string(keys);
        out.section({name + ": update", name + ": update and delivery"}, [&](rows&) {
            watched_engine plain(field, keys), watched(field, keys);
            const auto handle = watched.watch();
            timing without{"no watch", {}}, updating{"watch", {}}, delivering{"delivery", {}};
            for (int round = 0; round < round_count; ++round) {
                without.rounds.push_back(plain.time(false) / 10'000);
                updating.rounds.push_back(watched.time(false) / 10'000);
                delivering.rounds.push_back(watched.time(true) / 10'000);
            }
            out.times(name + ": update", updating, without, {1.5, 1.2});
            out.plain(name + ": update and delivery", "x", median_over(delivering, without));
        });
    }
}

inline void watch_rows(rows& out) {
    watch_rows_of(out, "lww_map", &watched_state::flags);
    watch_rows_of(out, "or_set", &watched_state::online);
    watch_rows_of(out, "or_map", &watched_state::prices);
}

} // namespace joinery::bench
