// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "member.hpp"

#include <cmath>
#include <cstdlib>
#include <sstream>
#include <stdexcept>

// The words NAME=NUMBER of a scene.
namespace gossip_matrix {

using namespace std::chrono_literals;

struct bad_scene : std::invalid_argument {
    using std::invalid_argument::invalid_argument;
};

/// A scene gives the times of `phases` in seconds, and all others in milliseconds.
struct options {
    std::size_t seed = 1;
    std::size_t nodes = 5;
    member_options member;
    std::optional<std::size_t> hub; ///< the member that `hub` names, in place of the busiest
    std::size_t other = 0;          ///< the last so many members begin with the other release
    bool mixed = false;             ///< every second member of each zone does

    // The workload
    double rate = 100;          ///< writes a second in the whole cluster, at random times
    std::size_t writers = 0;    ///< only the first so many members write; 0: all
    std::size_t size = 16;      ///< bytes of a value
    std::size_t keys = 100;     ///< of each writer; 0: each write has a new one
    std::size_t preload = 0;    ///< keys that member 0 writes during the warm-up
    double removes = 0;         ///< share of the writes that try to remove a key
    std::size_t clump = 1;      ///< so many writes of one member follow each other, 1 ms apart
    double await = 0;           ///< share of the writes whose acknowledgement is awaited
    duration await_after = 0ms; ///< from the write until its writer first asks
    std::size_t ack_level = 3;  ///< a gossip::by

    // The phases
    duration warmup = 10s;  ///< members start and meet, without loss or limits
    duration ramp = 2s;     ///< writes that are not measured
    duration seconds = 10s; ///< writes that are
    duration timeout = 60s; ///< for the states to become equal
    duration trace = 0s;    ///< how often the members' statistics are printed; 0: never

    // The network
    duration delay = 250us;    ///< one way, within a zone
    duration zone_delay = 1ms; ///< one way, between zones
    duration jitter = 50us;    ///< added at most; from 1 ms on, it reorders datagrams
    double loss = 0;
    double duplication = 0;
    std::size_t zones = 1;   ///< member n is in zone n % zones
    bool named_zones = true; ///< whether the members know their zones
    double uplink = 0;       ///< MB/s of each member; 0: unlimited
    duration queue = 100ms;  ///< what a limited link buffers
    std::size_t star = 0; ///< the first so many members are hubs, and the others reach only those
    /// The zone of each member, if they are uneven. `zone_sizes=4,1` sets this, nodes and zones.
    std::vector<std::size_t> layout;

    // The machines
    duration disk_time = 2ms;  ///< of a write; a scene calls it `disk`
    duration turn = 0ms;       ///< between two turns of a member's loop, on average
    double cpu = 0;            ///< microseconds for each kB that a member receives or writes
    duration cost = 0ms;       ///< of CPU time for each datagram that a member receives or sends
    std::size_t socket = 2000; ///< datagrams that can wait for a turn

    std::size_t zone_of(std::size_t node) const {
        return layout.empty() ? node % zones : layout.at(node);
    }
    bool has_route(std::size_t from, std::size_t to) const {
        return star == 0 || from < star || to < star;
    }
};

inline constexpr double largest_number = 1e9;

inline double parse_number(const std::string& text, double least = 0,
                           double most = largest_number) {
    char* end = nullptr;
    const double number = std::strtod(text.c_str(), &end);
    if (text.empty() || *end != '\0' || !std::isfinite(number))
        throw bad_scene("\"" + text + "\" is not a number");
    if (number < least || number > most)
        throw bad_scene(text + " is not between " + std::to_string(std::llround(least)) + " and " +
                        std::to_string(std::llround(most)));
    return number;
}

inline std::size_t parse_count(const std::string& text, double least = 0,
                               double most = largest_number) {
    const double number = parse_number(text, least, most);
    if (number != std::floor(number)) throw bad_scene(text + " is not a whole number");
    return static_cast<std::size_t>(number);
}

inline duration times(double count, duration unit) {
    return duration(std::llround(count * static_cast<double>(unit.count())));
}

inline void set_zone_sizes(options& all, const std::string& sizes) {
    std::istringstream list(sizes + ',');
    all.layout.clear();
    all.zones = 0;
    for (std::string size; std::getline(list, size, ','); ++all.zones)
        all.layout.insert(all.layout.end(), parse_count(size, 1, 1000), all.zones);
    all.nodes = parse_count(std::to_string(all.layout.size()), 2, 1000);
}

inline void set_option(options& all, const std::string& name, const std::string& value) {
    const auto flag = [&] { return parse_count(value, 0, 1) == 1; };
    const auto share = [&] { return parse_number(value, 0, 1); };
    const auto time = [&](duration unit) { return times(parse_number(value), unit); };
    const std::map<std::string, std::function<void()>> setters{
        {"seed", [&] { all.seed = parse_count(value); }},
        {"nodes", [&] { all.nodes = parse_count(value, 2, 1000); }},
        {"replica", [&] { all.member.replica = flag(); }},
        {"causal", [&] { all.member.causal = flag(); }},
        {"catch_up", [&] { all.member.catch_up = flag(); }},
        {"interval", [&] { all.member.interval = times(parse_number(value, 1), 1ms); }},
        {"fanout", [&] { all.member.fanout = static_cast<unsigned>(parse_count(value, 1)); }},
        {"relay_bytes", [&] { all.member.relay_bytes = parse_count(value); }},
        {"push_bytes", [&] { all.member.push_bytes = parse_count(value); }},
        {"bulk_bytes", [&] { all.member.bulk_bytes = parse_count(value); }},
        {"max_datagram", [&] { all.member.max_datagram = parse_count(value); }},
        {"spanning_tree", [&] { all.member.spanning_tree = flag(); }},
        {"compression", [&] { all.member.compression = flag(); }},
        {"hub", [&] { all.hub = parse_count(value); }},
        {"other", [&] { all.other = parse_count(value); }},
        {"mixed", [&] { all.mixed = flag(); }},
        {"rate", [&] { all.rate = parse_number(value); }},
        {"writers", [&] { all.writers = parse_count(value); }},
        {"size", [&] { all.size = parse_count(value, sizeof(write_id)); }},
        {"keys", [&] { all.keys = parse_count(value); }},
        {"preload", [&] { all.preload = parse_count(value); }},
        {"removes", [&] { all.removes = share(); }},
        {"clump", [&] { all.clump = parse_count(value, 1); }},
        {"await", [&] { all.await = share(); }},
        {"await_after", [&] { all.await_after = time(1ms); }},
        {"ack_level", [&] { all.ack_level = parse_count(value, 0, 3); }},
        {"warmup", [&] { all.warmup = times(parse_number(value, 3), 1s); }},
        {"ramp", [&] { all.ramp = time(1s); }},
        {"seconds", [&] { all.seconds = time(1s); }},
        {"timeout", [&] { all.timeout = time(1s); }},
        {"trace", [&] { all.trace = time(1s); }},
        {"delay", [&] { all.delay = time(1ms); }},
        {"zone_delay", [&] { all.zone_delay = time(1ms); }},
        {"jitter", [&] { all.jitter = time(1ms); }},
        {"loss", [&] { all.loss = share(); }},
        {"duplication", [&] { all.duplication = share(); }},
        {"zones", [&] { all.zones = parse_count(value, 1); }},
        {"zone_sizes", [&] { set_zone_sizes(all, value); }},
        {"named_zones", [&] { all.named_zones = flag(); }},
        {"uplink", [&] { all.uplink = parse_number(value); }},
        {"star", [&] { all.star = parse_count(value); }},
        {"queue", [&] { all.queue = time(1ms); }},
        {"disk", [&] { all.disk_time = time(1ms); }},
        {"turn", [&] { all.turn = time(1ms); }},
        {"cpu", [&] { all.cpu = parse_number(value); }},
        {"cost", [&] { all.cost = time(1ms); }},
        {"socket", [&] { all.socket = parse_count(value, 1); }}};
    const auto setter = setters.find(name);
    if (setter == setters.end()) throw bad_scene("there is no option \"" + name + '"');
    setter->second();
}

/// Throws if the options contradict each other.
inline void check_options(const options& all) {
    if (all.zones > all.nodes) throw bad_scene("there are more zones than nodes");
    if (!all.layout.empty() &&
        (all.nodes != all.layout.size() || all.zones != all.layout.back() + 1))
        throw bad_scene("nodes or zones contradicts zone_sizes");
    if (all.writers > all.nodes) throw bad_scene("there are more writers than nodes");
    if (all.star > all.nodes) throw bad_scene("star is more than nodes");
    if (all.other > all.nodes) throw bad_scene("other is more than nodes");
    if (all.hub && *all.hub >= all.nodes) throw bad_scene("hub is not among the nodes");
    if (all.await > 0 && !all.member.replica) throw bad_scene("await needs replica=1");
}

} // namespace gossip_matrix
