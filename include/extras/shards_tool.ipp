// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/tools/shards/cluster_commands.hpp"
#include "detail/tools/shards/command_line.hpp"
#include "detail/tools/shards/folder_commands.hpp"
#include "detail/tools/shards/visit.hpp"
#include "shards_tool.hpp"

#include <exception>
#include <ostream>

namespace joinery::extras::detail::shards_tool {

JOINERY_DECL int run(int argc, const char* const* argv, node_factory make_node,
                     member_factory make_member, const tool_parts& parts, std::ostream& out,
                     std::ostream& err) {
    const auto fail = [&](const std::exception& wrong, int status) {
        err << printable(wrong.what()) << '\n';
        return status;
    };
    try {
        command_line asked(argc, argv);
        if (asked.does == "help") {
            out << usage(argc > 0 ? argv[0] : "tool");
            return 0;
        }
        if (asked.is_offline)
            return folder_commands{asked, make_member, parts.codec, out, err}.run();
        // Only members that have chosen plain text answer a tool without a cipher.
        if (!parts.cipher && !asked.settings.encrypt) asked.settings.encrypt = encryption::off;
        visit cluster(asked, make_node, parts.cipher, parts.configure, err);
        return cluster_commands{asked, cluster, out, err}.run();
    } catch (const usage_error& wrong) {
        return fail(wrong, 2);
    } catch (const no_answer& wrong) {
        return fail(wrong, 3);
    } catch (const std::exception& wrong) {
        return fail(wrong, 1);
    }
}

} // namespace joinery::extras::detail::shards_tool
