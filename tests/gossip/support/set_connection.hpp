// SPDX-License-Identifier: Apache-2.0
// A connection of a random history, and what must hold for its bytes and its queues.
#pragma once

#include "set_machine.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace set_histories {

/// The rights that a server gives to a device.
struct policy {
    std::map<std::string, right, std::less<>> by_key = {};
    right everywhere = right::none;

    static policy drawn(gossip::random& dice) {
        using enum right;
        policy chosen;
        const auto grant = [&](const char* key, const std::array<right, 6>& choices) {
            const right level = choices[dice.below(choices.size())];
            if (level != none) chosen.by_key[key] = level;
        };
        grant("team/", {none, read, write, write, write, erase});
        for (const char* key : {"team/inner/", "news/", "anna/", "solo/diary", "solo/pl"})
            grant(key, {none, none, read, write, erase, erase});
        if (dice.chance(1, 8)) chosen.everywhere = dice.chance(1, 2) ? read : write;
        return chosen;
    }

    right on(std::string_view name) const {
        right highest = everywhere;
        for (const auto& [key, level] : by_key)
            if (key.ends_with('/') ? name.starts_with(key) : name == key)
                highest = std::max(highest, level);
        return highest;
    }
};

/// One side of a connection.
struct endpoint {
    explicit endpoint(machine& place) : at(place), disk_errors_before(place.disk_errors()) {}

    machine& at;
    std::uint64_t disk_errors_before;
    gossip::set_link link;
    std::string inbox;     ///< under way to this side
    int stalled_until = 0; ///< the step at which it reads again
    bool is_open = true;

    void close() {
        link = {};
        is_open = false;
    }
    bool has_had_disk_errors() const { return at.disk_errors() != disk_errors_before; }
};

class connection {
public:
    connection(world& shared, machine& from, machine& to, policy granted)
        : client(from), server(to), rights(std::move(granted)), world_(shared) {
        for (const std::string_view name : names) note_right(name);
        client.link = from.set->connect(sender_to(server));
        server.link = from.is_server ? to.set->serve_server(sender_to(client))
                                     : to.set->serve(permissions(), sender_to(client));
    }
    connection(const connection&) = delete;
    connection& operator=(const connection&) = delete;
    ~connection() = default;

    endpoint client, server;
    const policy rights;
    /// Its device has had another link meanwhile, whose changes it passes on as they come.
    bool has_relayed = false;

    std::array<endpoint*, 2> ends() { return {&client, &server}; }
    endpoint& peer_of(const endpoint& side) { return &side == &client ? server : client; }
    bool is_up() const { return client.is_open && server.is_open; }
    bool may_read(std::string_view name) const { return rights.on(name) != right::none; }

    /// Closes one side. What that has sent is cut at any byte.
    void cut(endpoint& side) {
        side.close();
        std::string& sent = peer_of(side).inbox;
        sent.resize(world_.dice.below(sent.size() + 1));
    }
    void check_queue(const endpoint& side) const {
        const std::size_t queued = set_access::inside(side.link).output().change_bytes();
        expect(queued <= world_.chosen.max_queue, "a queue exceeds its bound");
    }

private:
    /// Bounds all the credits of one window.
    static constexpr std::size_t credit_bytes = 64;

    void note_right(std::string_view name) {
        copy& its = client.at.copies[name];
        its.highest = std::max(its.highest, rights.on(name));
        if (rights.on(name) < right::write) its.has_lacked_write = true;
        if (its.has_asked_to_erase && its.highest == right::erase)
            world_.edits.may_be_erased.insert(name);
    }

    app_set::sender sender_to(endpoint& side) {
        return [this, &side](std::span<const std::byte> bytes) {
            const std::string_view text = gossip::detail::sets::text_of(bytes);
            for (const std::string_view name : names)
                expect(may_read(name) || !text.contains(name), "a name has leaked", name);
            const std::size_t window = world_.chosen.window;
            const bool is_full = side.inbox.size() >= window + credit_bytes;
            expect(!is_full || text.size() <= credit_bytes, "a link sends to a full connection");
            side.inbox += text;
            world_.counts["bytes sent"] += text.size();
            if (side.inbox.size() >= window) ++world_.counts["full windows"];
        };
    }

    gossip::permissions<app> permissions() {
        return {client.at.user(), rights.by_key, rights.everywhere,
                [this](std::string_view name, const app& state, const app& news) {
                    return accept(name, state, news);
                }};
    }
    bool accept(std::string_view name, const app& state, const app& news) {
        expect(rights.on(name) >= right::write, "a write lacks the right", name);
        const std::set<mark> marks = marks_of(news);
        if (std::ranges::any_of(marks, [&](mark each) { return world_.edits[each].is_forbidden; }))
            return false;
        for (const mark each : marks) world_.edits[each].is_admitted = true;
        if (!has_relayed) check_parents(name, state, nodes_of(news));
        return true;
    }
    void check_parents(std::string_view name, const app& state, const std::set<mark>& nodes) {
        // A session pushes first if another server has brought a node below a pending one (D8).
        if (std::ranges::any_of(nodes, [&](mark node) { return world_.edits[node].is_on_server; }))
            return;
        for (const mark node : nodes) {
            const edit& its = world_.edits[node];
            if (its.author != client.at.number || !its.parent || nodes.contains(*its.parent))
                continue;
            ++world_.counts["nodes sent after their parents"];
            expect(nodes_of(state).contains(*its.parent) || world_.edits[*its.parent].was_discarded,
                   "a node has overtaken its parent", name);
        }
    }

    world& world_;
};

} // namespace set_histories
