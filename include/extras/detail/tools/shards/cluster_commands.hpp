// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../shards/census.hpp"
#include "../../../../shards/status.hpp"
#include "../../system/text.hpp"
#include "command_line.hpp"
#include "ports.hpp"
#include "report.hpp"
#include "visit.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <optional>
#include <ostream>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail::shards_tool {

/// The commands on a running cluster. A refusal is a std::runtime_error, thrown before any change.
struct cluster_commands {
    const command_line& asked;
    visit& cluster;
    std::ostream& out;
    std::ostream& err;

    /// Returns the exit status.
    int run() {
        const std::string& does = asked.does;
        if (does == "members")
            print_members(node().status(), node().members(), cluster.strangers(), out);
        if (!node().status().founded)
            throw std::runtime_error("the cluster is not founded: it waits for --expect members");
        if (does == "shards") return list_shards();
        if (does == "locate") locate();
        if (does == "get") get(asked.operands[0]);
        if (does == "drain") drain(asked.operands[0]);
        if (does == "cancel_drain") cancel_drain(asked.operands[0]);
        if (does == "remove") remove();
        if (does == "accept_loss") accept_loss();
        return 0;
    }

private:
    node_port& node() { return cluster.node(); }
    std::string owners_of(std::uint32_t shard) { return joined(node().status(shard).owners); }
    shards::member_status listed(const std::string& name) {
        std::vector<std::string> names;
        for (shards::member_status& each : node().status().members) {
            if (each.name == name) return std::move(each);
            names.push_back(each.name);
        }
        if (cluster.strangers().contains(name))
            throw std::runtime_error(name + " is ignored for its options: stop it and `remove` it");
        throw std::runtime_error(name + " is not listed; the members are " + joined(names));
    }
    gossip::member_status health_of(const std::string& name) {
        return process_of(name, node().members()).status;
    }

    /// Whether it is up and stays unlisted, as does a member of weight 0 too.
    bool is_drained(const std::string& name) {
        const auto is_other = [&] {
            const auto all = node().status().members;
            return health_of(name) != gossip::member_status::alive ||
                   cluster.strangers().contains(name) ||
                   std::ranges::count(all, name, &shards::member_status::name) != 0;
        };
        return !cluster.await(is_other, std::chrono::seconds(2)); // a joiner lists itself by then
    }

    /// The result of a call, which `begin` makes with the callback that it is given.
    template <class Result, class Begin>
    Result call(Begin begin) {
        const auto result = std::make_shared<std::optional<Result>>(); // outlives a signal
        begin([result](Result ended) { *result = std::move(ended); });
        cluster.await([&] { return result->has_value(); }, 2 * asked.patience());
        return std::move(result->value());
    }
    census_result take_census() {
        const shards::read_options how{.deadline = asked.patience(), .partial = true};
        return call<census_result>([&](auto done) { node().take_census(how, std::move(done)); });
    }
    void await_receipt() {
        cluster.expect([&] { return node().table_is_shared(); },
                       "no member has confirmed the change; `members` shows whether it was made");
    }

    int list_shards() {
        const census_result found = take_census();
        const auto owners = [&](std::uint32_t shard) { return owners_of(shard); };
        print_shards(node().status(), found, asked.has_flag, owners, out);
        return found.missing.empty() && found.partial.empty() ? 0 : 1;
    }
    void locate() {
        for (const std::string& name : asked.operands)
            out << printable(name) << ": shard " << node().shard_of(name) << ", owned by "
                << owners_of(node().shard_of(name)) << '\n';
    }
    void get(const std::string& name) {
        const shards::read_options how{.deadline = asked.patience(), .partial = asked.has_flag};
        const auto found =
            call<json_result>([&](auto done) { node().read(name, how, std::move(done)); });
        if (!found.value) fail("cannot read " + name, found.reason);
        if (found.grade != shards::grade::current)
            err << "from a " << (found.grade == shards::grade::partial ? "partial" : "stale")
                << " copy\n";
        out << *found.value << '\n';
    }
    [[noreturn]] static void fail(const std::string& what, shards::reason why) {
        const std::string text = what + ": " + std::string(shards::name_of(why));
        if (why == shards::reason::timeout || why == shards::reason::unreachable)
            throw no_answer(text);
        throw std::runtime_error(text);
    }

    void drain(const std::string& name) {
        if (!is_drained(name)) {
            begin_drain(name);
            if (!asked.has_flag) return;
            await_drained(name);
        }
        out << printable(name) << " is drained and can be stopped\n";
    }
    void begin_drain(const std::string& name) {
        if (!listed(name).reachable)
            throw std::runtime_error(name + " is down and cannot hand off its shards: start it, "
                                            "or `remove` it if it is gone for good");
        const shards::status now = node().status();
        std::size_t remaining = 0;
        for (const shards::member_status& each : now.members) {
            if (each.name == name || each.draining) continue;
            ++remaining;
            if (!each.reachable) err << printable(each.name) << " is down: the drain needs it\n";
        }
        if (remaining < now.replicas)
            throw std::runtime_error("without " + name + ", " + count_of(remaining, "member") +
                                     " would remain for " + count_of(now.replicas, "replica") +
                                     ": add a member first");
        node().drain(name);
        await_receipt();
        out << printable(name) << " is draining\n" << std::flush;
    }
    /// A member unlists itself when it is drained; others unlist it only when it is down.
    void await_drained(const std::string& name) {
        for (const auto begun = std::chrono::steady_clock::now();;) {
            cluster.pause(std::chrono::milliseconds(250));
            const auto all = node().status().members;
            const auto its = std::ranges::find(all, name, &shards::member_status::name);
            const gossip::member_status health = health_of(name);
            if (health == gossip::member_status::dead ||
                (health == gossip::member_status::left && its != all.end()))
                throw std::runtime_error(name + " went down before it was drained");
            if (its == all.end()) return;
            if (!its->draining) throw std::runtime_error("the drain was cancelled");
            if (asked.timeout && std::chrono::steady_clock::now() - begun > *asked.timeout)
                throw no_answer(cluster.timed_out() + name + " is still draining");
        }
    }
    void cancel_drain(const std::string& name) {
        if (is_drained(name))
            throw std::runtime_error(name + " is drained already: restart it to give it shards");
        listed(name);
        node().cancel_drain(name);
        await_receipt();
        out << printable(name) << " is not draining\n";
    }
    void remove() {
        for (const std::string& name : asked.operands) {
            const bool is_ignored = cluster.strangers().contains(name);
            if (!is_ignored) listed(name);
            cluster.expect([&] { return health_of(name) != gossip::member_status::suspect; },
                           name + " is suspect, but not yet known to be down");
            if (health_of(name) == gossip::member_status::alive)
                throw std::runtime_error(name + " is up: " + (is_ignored ? "stop" : "`drain`") +
                                         " it. If it has just failed, try again in a few seconds");
        }
        shards::status after = node().status();
        const auto is_named = [&](const shards::member_status& each) {
            return std::ranges::count(asked.operands, each.name) != 0;
        };
        const bool shrinks = std::erase_if(after.members, is_named) != 0;
        for (const std::string& name : asked.operands) node().remove(name);
        await_receipt();
        out << "removed " << joined(asked.operands) << '\n';
        if (shrinks) warn_if_few(after.members.size(), after.replicas);
    }
    void warn_if_few(std::size_t members, std::size_t replicas) {
        if (members >= replicas) return;
        err << "warning: " << count_of(members, "member") << " left for "
            << count_of(replicas, "replica") << ": add members. Writes with the default copies "
            << (members > replicas / 2 ? "will be" : "are") << " refused while fewer than "
            << replicas / 2 + 1 << " are up\n";
    }

    void accept_loss() {
        std::set<std::uint32_t> named;
        const std::size_t count = node().status().shards;
        if (asked.operands != std::vector<std::string>{"all"})
            for (const std::string& each : asked.operands) {
                const std::uint64_t shard = number_in(each, "shard");
                if (shard >= count)
                    throw usage_error("the last shard is " + std::to_string(count - 1));
                named.insert(static_cast<std::uint32_t>(shard));
            }
        std::vector<std::uint32_t> lost = lost_shards();
        for (const std::uint32_t shard : named)
            if (!std::ranges::binary_search(lost, shard))
                throw std::runtime_error("shard " + std::to_string(shard) +
                                         " has a complete copy; nothing was changed");
        if (!named.empty()) lost = std::vector(named.begin(), named.end());
        const auto ended = std::make_shared<std::vector<shards::write_result>>();
        for (const std::uint32_t shard : lost)
            node().accept_loss(shard, [ended](auto one) { ended->push_back(std::move(one)); });
        cluster.expect([&] { return ended->size() == lost.size(); }, "run the command again");
        for (const shards::write_result& each : *ended)
            if (each.outcome != shards::outcome::done) fail("not all were accepted", each.reason);
        print_accepted(lost, out);
    }
    /// The shards of which no member has a complete copy, sorted.
    std::vector<std::uint32_t> lost_shards() {
        const auto partial = [&] {
            for (const shards::member_status& each : node().status().members)
                if (!each.reachable)
                    throw std::runtime_error(each.name +
                                             " is down and may have the data: start "
                                             "it, or `remove` it if it is gone for good");
            census_result found = take_census();
            if (!found.missing.empty()) fail("some shards have not answered", found.reason);
            return std::move(found.partial);
        };
        std::vector<std::uint32_t> first = partial(), both;
        if (first.empty()) return first;
        cluster.pause(std::chrono::seconds(2)); // so long a member may decline after its start
        std::ranges::set_intersection(first, partial(), std::back_inserter(both));
        return both;
    }
};

} // namespace joinery::extras::detail::shards_tool
