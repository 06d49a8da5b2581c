// SPDX-License-Identifier: Apache-2.0
// Any messages to both ends of a link between two sets. The input steers a relay between a real
// client and a real server, which passes, changes, drops and adds messages, and frames them anew.
#include "../gossip/support/link_framing.hpp"
#include "../gossip/support/linked_sets.hpp"
#include "target.hpp"

#include <algorithm>
#include <array>
#include <deque>

namespace set_link_target {

using namespace linked_sets;
using fuzz::require;

const gossip::set_options options{.sync = {.max_message = 8192}};
const permissions granted{.user = "anna",
                          .rights = {{"team/", right::erase}, {"news/", right::read}}};
const std::array<std::string_view, 6> names{"team/a",    "team/b", "team/large",
                                            "team/gone", "news/a", "secret/a"};

/// The disks of a client and a server that have synced once, and have both written since.
struct scene {
    testing::disk client{1}, server{2};
    note news, secret; ///< the server's

    scene() {
        node phone(1, options), host(2, options);
        for (const std::string_view name : names) host.put(name, "first");
        host.put("team/large", "long", std::string(2500, 'l'));
        {
            connection line(phone, host, granted);
            rest(line);
        }
        for (const std::string_view name : names) host.type(name, "server");
        host.put("team/new", "first");
        for (const char* name : {"team/a", "team/large", "news/a"}) phone.type(name, "client");
        phone->erase("team/gone");
        news = host.state("news/a");
        secret = host.state("secret/a");
        phone.set.reset();
        host.set.reset();
        client = phone.disk;
        server = host.disk;
    }
};

void start_from(node& at, const testing::disk& disk) {
    at.set.reset();
    at.disk = disk;
    at.start();
}

/// One direction of the relay.
struct lane {
    node& from;
    bytes& sent;
    gossip::set_link& to;
    std::deque<bytes> held = {};
    link_framing::framer frame = {};

    void collect() {
        from->flush();
        for (bytes& body : link_framing::bodies_of(std::exchange(sent, {}))) {
            require(!link_framing::name_in(body).starts_with("secret"),
                    "no unreadable name leaves");
            held.push_back(std::move(body));
        }
    }
    bytes take() {
        collect();
        if (held.empty()) return {};
        bytes first = std::move(held.front());
        held.pop_front();
        return first;
    }
    void deliver(fuzz::view stream) {
        const bool is_up = to.receive(stream);
        require(is_up == to.reason().empty(), "an ended link has a reason");
    }
    bool pass(const bytes& body) {
        if (!body.empty()) deliver(frame(body));
        return !body.empty();
    }
    void pass_changed(fuzz::source& input) {
        bytes body = take();
        const std::size_t place = input.byte();
        const fuzz::view other = input.part();
        for (std::size_t i = 0; i < other.size() && place + i < body.size(); ++i)
            body[place + i] ^= other[i];
        pass(body);
    }
    void pass_together() {
        collect();
        bytes stream;
        for (const bytes& body : std::exchange(held, {})) stream.append_range(frame(body));
        deliver(stream);
    }
};

void edit(node& at, fuzz::source& input) {
    const std::string_view name = names[input.below(4)];
    const std::size_t what = input.below(8);
    if (what == 0)
        at->erase(name);
    else if (what == 1)
        at->announce(name, "cursor");
    else if (at->status(name) != document_status::erased)
        at.put(name, std::to_string(what));
}

void step(std::array<lane, 2>& lanes, fuzz::source& input) {
    const std::size_t choice = input.below(14);
    lane& way = lanes[choice % 2];
    switch (choice / 2) {
        case 0: way.pass(way.take()); break;
        case 1: way.pass_changed(input); break;
        case 2: way.deliver(way.frame(input.part())); break;
        case 3: way.take(); break;
        case 4: way.pass_together(); break;
        case 5: way.deliver(input.part()); break;
        default: edit(way.from, input);
    }
}

void run(const std::uint8_t* data, std::size_t size) {
    static const scene first;
    fuzz::source input(std::as_bytes(std::span(data, size)));
    node phone(3, options), host(4, options);
    start_from(phone, first.client);
    start_from(host, first.server);
    const bool runs_to_the_end = input.byte() % 16 == 1; // which takes ten times as long

    const std::size_t peak = memory::peak_of([&] {
        connection line(phone, host, granted);
        std::array<lane, 2> lanes{lane{phone, line.to_server, line.server_end},
                                  lane{host, line.to_client, line.client_end}};
        for (int i = 0; i < 48 && !input.empty(); ++i) step(lanes, input);
        const auto pass_next = [&](lane& way) { return way.pass(way.take()); };
        for (int i = 0; runs_to_the_end && std::ranges::any_of(lanes, pass_next); ++i)
            require(i < 2000, "the link comes to rest");
    });
    require(peak <= 2 * options.sync.limits.max_memory, "bounded memory");
    for (const auto& [name, state] :
         {std::pair("news/a", &first.news), {"secret/a", &first.secret}})
        if (host.inside().cache().find(name) != nullptr || runs_to_the_end)
            require(host.state(name) == *state, "no write without the right");
    require(host->names("news/").size() == 1 && host->names("secret/").size() == 1,
            "nothing is created or erased without the right");
    if (!runs_to_the_end) return;

    host.restart();
    node laptop(5, options);
    connection line(laptop, host);
    rest(line);
    require(laptop->names() == host->names(), "another client can still sync");
    for (const std::string& name : host->names())
        require(laptop.state(name) == host.state(name), "another client gets all");
}

const fuzz::target enrolled("set_link", run);

} // namespace set_link_target
