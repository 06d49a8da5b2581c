// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../runtime/host/option_reader.hpp"
#include "../../system/arguments.hpp"
#include "../cluster_access.hpp"

#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::extras::detail::shards_tool {

inline std::string usage(std::string_view program) {
    return "Usage: " + std::string(program) + R"( COMMAND [OPERAND...] [OPTION...]
The command goes first, before any option.

On a running cluster:
  members                  each member with its address, zone, weight, shards and state
  shards [--all]           counts the spaces, and lists the shards that are missing, partial or
                           stale, with their owners; status 1 if one is without a complete copy
  locate SPACE...          the shard of each space, and its owners
  get SPACE [--partial]    the space as JSON; --partial falls back to a partial copy
  drain MEMBER [--wait]    moves its shards to the others; --wait returns once it can be stopped
  cancel_drain MEMBER      gives a draining member its shards back
  remove MEMBER...         unlists members that are down, so that the others take their shards
  accept_loss SHARD...     puts shards without a complete copy back into service, empty but for
  accept_loss all          what partial copies have; members that are down must be removed first

  --seed ADDRESS:PORT      a member; may be there several times
  --secret FILE            the cluster's secret (default: DIR/secret of --data DIR, or data/secret)
  --encrypt [MODE]         as for the members
  --cluster LABEL          as for the members, and so is --accept-cluster
  --timeout SECONDS        for each answer (default: 10); with --wait, also for the whole drain
  --listen ADDRESS:PORT    where the members reach the tool (default: any address, a free port)
  --advertise HOST:PORT    the same behind address translation
JOINERY_HOST_SEED, _SECRET, _DATA, _ENCRYPT, _CLUSTER and _ACCEPT_CLUSTER are read as by a member.

On files, where a PATH is a member's folder (DATA/NAME) or a backup:
  show PATH...             the spaces that they have together, one a line
  verify PATH...           whether each is whole, and how many shards they cover together
    [--complete]           status 1 also unless they cover all shards
  backup FOLDER OUT        all that a member has stored, in one file; the member may be running
    [--force]              replaces a backup even if the member has none of its data
  restore BACKUP... DIR    fills an empty folder with the data of one member or of several

In place of a backup, - is the standard input or output.
Operands that begin with -- go at the end, after a lone --.
Status: 0 done, 1 refused or something is wrong, 2 wrong arguments, 3 no answer in time.
)";
}

/// The arguments of the tool, checked. The constructor throws usage_error.
struct command_line : cluster_access {
    std::string does;
    std::vector<std::string> operands;
    bool is_offline = false;
    bool has_flag = false; ///< the command's own: --all, --complete, --force, --partial or --wait

    command_line(int argc, const char* const* argv) : does(argc > 1 ? argv[1] : "") {
        std::vector<const char*> options{""};
        bool is_literal = false;
        for (int i = 2; i < argc; ++i) {
            const std::string_view word = argv[i];
            if (!is_literal && word == "--")
                is_literal = true;
            else if (!is_literal && (options.size() > 1 || word.starts_with("--")))
                options.push_back(argv[i]);
            else
                operands.emplace_back(word);
        }
        option_reader reader(static_cast<int>(options.size()), options.data());
        if (does == "--help" || does == "-h" || reader.wants_help()) does = "help";
        if (does == "help") return;
        const form& its = form_of_command();
        is_offline = its.is_offline;
        if (!its.flag.empty()) has_flag = read_flag(reader.command_line(), std::string(its.flag));
        if (operands.size() < its.least || operands.size() > its.most)
            throw usage_error("usage: " + does + std::string(its.operands) + ", then the options");
        if (is_offline)
            reader.check();
        else
            read(reader);
    }

private:
    struct form {
        std::string_view name;
        std::string_view operands;
        std::size_t least;
        std::size_t most;
        bool is_offline = false;
        std::string_view flag = {};
    };

    const form& form_of_command() const {
        constexpr std::size_t any = ~std::size_t{0};
        static constexpr std::array all{form{"members", "", 0, 0},
                                        form{"shards", "", 0, 0, false, "all"},
                                        form{"locate", " SPACE...", 1, any},
                                        form{"get", " SPACE", 1, 1, false, "partial"},
                                        form{"drain", " MEMBER", 1, 1, false, "wait"},
                                        form{"cancel_drain", " MEMBER", 1, 1},
                                        form{"remove", " MEMBER...", 1, any},
                                        form{"accept_loss", " SHARD... or all", 1, any},
                                        form{"show", " PATH...", 1, any, true},
                                        form{"verify", " PATH...", 1, any, true, "complete"},
                                        form{"backup", " FOLDER OUT", 2, 2, true, "force"},
                                        form{"restore", " BACKUP... DIR", 2, any, true}};
        for (const form& each : all)
            if (each.name == does) return each;
        throw usage_error((does.empty() ? "no command" : "no such command: " + redacted(does)) +
                          "; `help` lists them");
    }
    static bool read_flag(arguments& given, const std::string& name) {
        if (given.has(name))
            throw usage_error("--" + name + " takes no value; operands go before the options");
        return given.has_bare(name);
    }
};

} // namespace joinery::extras::detail::shards_tool
