// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/linkage.hpp"
#include "../gossip/config.hpp"
#include "../shards/node.hpp"
#include "any_cipher.hpp"
#include "codec.hpp"
#include "detail/tools/shards/typed_ports.hpp"

#include <concepts>
#include <functional>
#include <iostream>
#include <utility>

namespace joinery {

namespace extras {

/// What the tool needs to understand members that do not run with the defaults.
struct tool_parts {
    /// Encrypts the datagrams, unless --encrypt says otherwise.
    cipher_factory cipher = {};
    /// Changes the tool's gossip::config as the program changes that of its nodes.
    std::function<void(gossip::config&)> configure = {};
    /// Of folders and backups.
    extras::codec codec = {};
};

namespace detail::shards_tool {

JOINERY_DECL int run(int argc, const char* const* argv, node_factory make_node,
                     member_factory make_member, const tool_parts& parts, std::ostream& out,
                     std::ostream& err);

} // namespace detail::shards_tool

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
    return its::run(argc, argv, its::typed_node<Node>::make,
                    its::typed_member<typename Node::state_type>::make, parts, out, err);
}

} // namespace joinery

#ifndef JOINERY_COMPILED
#include "shards_tool.ipp"
#endif
