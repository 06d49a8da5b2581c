// SPDX-License-Identifier: Apache-2.0
// Every type in a document and in an engine, and in a program's own transport. It is only compiled,
// to see that g++ has no warning. What it warns of depends on the optimisation.
#include <crdt.hpp>
#include <crdt/list.hpp>
#include <crdt/ordered_tree.hpp>
#include <crdt/quantiles.hpp>
#include <crdt/rich_text.hpp>
#include <crdt/text.hpp>
#include <crdt/top.hpp>
#include <crdt/unordered_lww_map.hpp>
#include <gossip/engine.hpp>
#include <gossip/sync.hpp>

#include <cstddef>
#include <span>
#include <string>
#include <vector>

namespace every_type {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace wire = joinery::wire;
using std::string;

struct row {
    BOOST_HANA_DEFINE_STRUCT(row, (crdt::mv_register<string>, title), (crdt::ew_flag, done));
    bool operator==(const row&) const = default;
};
using tags = crdt::or_map<string, crdt::or_set<string>>;
using totals = crdt::g_map<string, crdt::pn_counter>;
using rows = crdt::row_map<int, row>;
using names = crdt::lww_map<string, string>;
using sessions = crdt::expiring_map<string, int, 1000>;

struct state {
    BOOST_HANA_DEFINE_STRUCT(state, (crdt::g_counter, visits), (crdt::pn_counter, stock),
                             (crdt::causal_counter, likes), (crdt::bounded_counter, seats),
                             (crdt::version_vector, clock), (crdt::lww_register<string>, motto),
                             (crdt::max_register<int>, peak), (crdt::min_register<int>, low),
                             (crdt::voted_register<string>, label), (crdt::dw_flag, enabled),
                             (crdt::or_set<int>, members), (crdt::rw_set<string>, admins),
                             (crdt::g_set<int>, seen), (crdt::two_p_set<string>, tokens),
                             (tags, tickets), (totals, sales), (rows, tasks), (names, titles),
                             (crdt::unordered_lww_map, cache), (sessions, logins),
                             (crdt::tree<int>, folders), (crdt::ordered_tree<int>, board),
                             (crdt::text, note), (crdt::rich_text, page), (crdt::list<int>, queue),
                             (crdt::event_log<int>, events), (crdt::hyperloglog<string>, visitors),
                             (crdt::quantiles, delays), (crdt::top<5>, pages));
    bool operator==(const state&) const = default;
};

template <class T>
bool receive(T& live, std::span<const std::byte> bytes) {
    T delta;
    return wire::decode_nested(bytes, delta) && crdt::merge(live, delta);
}
template bool receive(crdt::event_log<int>&, std::span<const std::byte>);

template <class State>
std::vector<std::byte> answer(const State& first, std::span<const std::byte> request) {
    gossip::document<State> server(first);
    server.merge(first);
    return server.answer(request);
}
template std::vector<std::byte> answer(const state&, std::span<const std::byte>);

template <class State>
std::vector<std::byte> run(const State& first, std::span<std::byte> datagram) {
    gossip::engine<State> engine({.name = "anna", .incarnation = 1}, 1);
    engine.restore(datagram, 2);
    engine.merge_local(first);
    engine.receive("bert", datagram, {});
    engine.tick({});
    engine.poll_outgoing(datagram);
    return engine.snapshot();
}
template std::vector<std::byte> run(const state&, std::span<std::byte>);

} // namespace every_type
