// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/config.hpp"
#include "../shards/node.hpp"
#include "any_cipher.hpp"
#include "codec.hpp"
#include "detail/shards_tool/cluster_commands.hpp"
#include "detail/shards_tool/command_line.hpp"
#include "detail/shards_tool/folder_commands.hpp"
#include "detail/shards_tool/visit.hpp"

#include <concepts>
#include <exception>
#include <functional>
#include <iostream>
#include <utility>

namespace joinery {

namespace extras {

/// What the tool needs to understand members that do not run with the defaults.
struct tool_parts {
    /// What --encrypt uses, as in host_parts.
    cipher_factory cipher = {};
    /// Changes the tool's gossip::config as the program changes that of its nodes.
    std::function<void(gossip::config&)> configure = {};
    /// Of folders and backups.
    extras::codec codec = {};
};

} // namespace extras

/// The main() of an operator's tool for a cluster of this shards::node. It lists members and
/// shards, drains and removes members, accepts the loss of shards, and backs up and restores a
/// member. A host's arguments are all options, so one line makes a program its own tool:
///
///     if (argc > 1 && argv[1][0] != '-') return joinery::tool<node>(argc, argv);
///
/// `help` prints the commands. For those about the cluster it joins for a moment as a member of
/// weight 0, which takes the cluster's secret. Returns 0; 1 if the command is refused or finds
/// something wrong; 2 if the arguments are wrong; 3 if the cluster has not answered in time.
/// Needs standalone Asio.
template <class Node>
    requires std::same_as<decltype(std::declval<Node&>().status()), shards::status>
int tool(int argc, const char* const* argv, const extras::tool_parts& parts = {},
         std::ostream& out = std::cout, std::ostream& err = std::cerr) {
    namespace its = extras::detail::shards_tool;
    const auto fail = [&](const std::exception& wrong, int status) {
        err << extras::detail::printable(wrong.what()) << '\n';
        return status;
    };
    try {
        const its::command_line asked(argc, argv);
        if (asked.does == "help") {
            out << its::usage(argc > 0 ? argv[0] : "tool");
            return 0;
        }
        if (asked.is_offline)
            return its::folder_commands<typename Node::state_type>{asked, parts.codec, out, err}
                .run();
        its::visit<Node> cluster(asked, parts.cipher, parts.configure, err);
        return its::cluster_commands<Node>{asked, cluster, out, err}.run();
    } catch (const extras::detail::usage_error& wrong) {
        return fail(wrong, 2);
    } catch (const its::no_answer& wrong) {
        return fail(wrong, 3);
    } catch (const std::exception& wrong) {
        return fail(wrong, 1);
    }
}

} // namespace joinery
