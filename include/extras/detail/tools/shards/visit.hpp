// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../containers/function_ref.hpp"
#include "../../../../gossip/config.hpp"
#include "../../../../shards/options.hpp"
#include "../../runtime/host/host_loop.hpp"
#include "../../runtime/host/machine.hpp"
#include "../../system/text.hpp"
#include "command_line.hpp"
#include "ports.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <ostream>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail::shards_tool {

/// The cluster has not answered in time, or a signal has ended the wait.
class no_answer : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

/// The tool's membership of a cluster, as a node that holds no shards and is never listed.
///
/// Invariant  the node has the layout of most members. It runs only inside await.
class visit {
public:
    using clock = std::chrono::steady_clock;

    /// Returns once the node has the table. Throws no_answer, and what a host throws.
    visit(const command_line& asked, node_factory make, const cipher_factory& cipher,
          const std::function<void(gossip::config&)>& configure, std::ostream& err)
        : asked_(asked), make_(make), err_(err) {
        shards::options chosen{.weight = 0, .max_calls = 65'536};
        join(chosen, cipher, configure);
        while (follow_majority(chosen)) join(chosen, cipher, configure);
        if (node().status().founded)
            expect([&] { return node().component().caught_up(); }, "the members have not answered");
    }

    node_port& node() { return *guest_->node; }
    /// The listed members of another layout, each with what event layout_differs says of it.
    const std::map<std::string, std::vector<std::string>>& strangers() const { return strangers_; }

    /// False if the time is up first. Throws no_answer at a signal.
    bool await(containers::function_ref<bool()> holds, clock::duration patience) {
        auto& loop = guest_->loop;
        for (const auto end = clock::now() + patience;; loop.wait()) {
            loop.turn();
            if (holds()) return true;
            if (guest_->its.signals.count() > 0) throw no_answer("interrupted");
            if (clock::now() >= end) return false;
        }
    }
    void pause(clock::duration length) {
        await([] { return false; }, length);
    }
    void expect(containers::function_ref<bool()> holds, const std::string& otherwise) {
        if (!await(holds, asked_.patience())) throw no_answer(timed_out() + otherwise);
    }
    std::string timed_out() const {
        return "timeout after " + std::to_string(asked_.patience().count()) + " s: ";
    }

private:
    struct guest {
        guest(host_settings settings, host_parts parts, node_factory make,
              const shards::options& chosen, const std::function<void(gossip::config&)>& configure,
              const std::function<void(const gossip::event&)>& on_event)
            : its(std::move(settings), std::move(parts)),
              node(make(its.identity, chosen, open(configure))),
              loop{node->component(), its.identity, *its.network, *its.disk,
                   its.sleep,         its.log,      on_event} {}
        /// Without this the members would report the tool as down.
        ~guest() {
            try {
                loop.shut_down(its.settings, its.signals);
            } catch (const std::exception& wrong) {
                its.log.warn("no_goodbye", wrong.what());
            }
        }
        gossip::config open(const std::function<void(gossip::config&)>& configure) {
            its.open();
            its.signals.take();
            gossip::config settings = gossip::config_of(its.identity);
            if (configure) configure(settings);
            return settings;
        }

        machine its;
        std::unique_ptr<node_port> node;
        host_loop loop;
    };

    void join(const shards::options& chosen, const cipher_factory& cipher,
              const std::function<void(gossip::config&)>& configure) {
        host_settings settings = asked_.settings;
        // The table remembers each name that has left, so there are only so many.
        const auto chance = random_bytes();
        settings.name = "tool-" + std::to_string(wire::content_hash64(chance) % 1000);
        settings.linger = {};
        settings.farewell = std::chrono::seconds(1);
        strangers_.clear();
        guest_.emplace(std::move(settings), tool_host_parts(cipher, err_), make_, chosen, configure,
                       on_event_);
        const auto has_table = [&] { return node().statistics().replica->caught_up != 0; };
        if (!await(has_table, asked_.patience())) throw no_answer(timed_out() + why_alone());
        pause(std::chrono::milliseconds(150)); // until the owners follow the table
    }
    std::string why_alone() {
        if (std::ranges::any_of(node().members(), &gossip::peer::live))
            return "the members that answer are still starting; name only running ones as seeds";
        return "no member has answered. Members ignore a tool with another secret than theirs (" +
               asked_.settings.secret.string() +
               "), another --cluster or another --encrypt. "
               "Otherwise check --seed, and that UDP passes both ways";
    }

    /// Whether the layout has changed.
    bool follow_majority(shards::options& chosen) {
        std::map<std::vector<std::string>, std::size_t> counts;
        for (const auto& [name, layout] : strangers_) ++counts[layout];
        const auto most = std::ranges::max_element(counts, {}, [](auto& of) { return of.second; });
        const shards::status now = node().status();
        if (most == counts.end() || most->second <= now.members.size()) return false;
        const auto& layout_lines = most->first; // "shards = 64", "replicas = 2", ...
        chosen.shards = std::stoul(layout_lines[0].substr(layout_lines[0].rfind(' ')));
        chosen.replicas = std::stoul(layout_lines[1].substr(layout_lines[1].rfind(' ')));
        const bool had_copysets =
            std::exchange(chosen.copysets, layout_lines.back() == "copysets = true");
        if (chosen.shards == now.shards && chosen.replicas == now.replicas &&
            chosen.copysets == had_copysets)
            throw std::runtime_error("the members have another state type than this program");
        return true;
    }

    const command_line& asked_;
    node_factory make_;
    std::ostream& err_;
    std::map<std::string, std::vector<std::string>> strangers_;
    std::function<void(const gossip::event&)> on_event_ = [this](const gossip::event& what) {
        if (what.kind == gossip::event_kind::layout_differs) strangers_[what.name] = what.names;
    };
    std::optional<guest> guest_;
};

} // namespace joinery::extras::detail::shards_tool
