// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../shards/stored_member.hpp"
#include "../../system/json_text.hpp"
#include "../../system/live_folder.hpp"
#include "../../system/text.hpp"
#include "../backup.hpp"
#include "../tool.hpp"
#include "../tool_output.hpp"
#include "command_line.hpp"
#include "ports.hpp"
#include "report.hpp"

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <ostream>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

namespace joinery::extras::detail::shards_tool {

/// The commands on members' folders and on backups. They change nothing that they read.
struct folder_commands {
    const command_line& asked;
    member_factory make;
    const codec& how;
    std::ostream& out;
    std::ostream& err;

    /// Returns the exit status.
    int run() {
        const std::span<const std::string> paths = asked.operands;
        expect_paths(paths);
        if (asked.does == "verify") return verify(paths);
        if (asked.does == "show") show(paths);
        if (asked.does == "backup") back_up(paths[0], {paths[1], out});
        if (asked.does == "restore") restore(paths.first(paths.size() - 1), paths.back());
        expect_written(out);
        return 0;
    }

private:
    using member = std::unique_ptr<member_port>;

    member read(const std::string& path) {
        std::error_code unknown;
        const bool is_folder = path != "-" && std::filesystem::is_directory(path, unknown);
        const std::string file = is_folder ? "" : read_file(path);
        member found = naming(path, [&] {
            return make(is_folder
                            ? decoded(live_folder(path).read_at_once(shards::is_member_record), how)
                            : backup_in(file, how));
        });
        if (found->is_torn()) err << path << ": " << torn_log_warning << '\n';
        return found;
    }
    /// Throws at any damage, with the remedy if it is in the log.
    member whole(const std::string& path, const std::string& remedy = "") {
        member found = read(path);
        const std::string damage = found->damage();
        if (damage.empty()) return found;
        const bool is_log = damage.starts_with("shards-log-") || damage.starts_with("replica-log-");
        throw std::runtime_error(path + ": " + damage + (is_log ? remedy : ""));
    }
    static void add(member& all, const std::string& path, member one) {
        if (all)
            naming(path, [&] { all->merge(*one); });
        else
            all = std::move(one);
    }
    static std::size_t complete_in(const member& all) {
        std::size_t complete = 0;
        for (std::uint32_t shard = 0; shard < all->shards(); ++shard)
            complete += all->is_complete(shard) ? 1U : 0U;
        return complete;
    }
    static std::size_t spaces_in(const member& all, bool with_tombstones = false) {
        std::size_t spaces = 0;
        const auto count = [&](auto, const void* its) {
            spaces += its != nullptr || with_tombstones ? 1U : 0U;
        };
        for (std::uint32_t shard = 0; shard < all->shards(); ++shard)
            all->for_each_space(shard, count);
        return spaces;
    }
    static std::string summary(const member& all) {
        return std::to_string(complete_in(all)) + " of " + count_of(all->shards(), "shard") +
               " complete, " + count_of(spaces_in(all), "space");
    }
    static bool is_empty(const member& all) { return spaces_in(all, true) == 0; }
    /// Whether `now` has started empty since the backup `last`, alone or with its whole cluster.
    static bool has_lost(const member& now, const member& last) {
        if (is_empty(last)) return false;
        if (is_empty(now) || last->shards() != now->shards()) return true;
        for (std::uint32_t shard = 0; shard < now->shards(); ++shard)
            if (now->owns(shard) && !now->is_complete(shard) && last->is_complete(shard))
                return true;
        const bool had_complete_shards = complete_in(last) != 0;
        try {
            last->merge(*now);
        } catch (const std::runtime_error&) {
            return true; // the cluster was founded anew
        }
        return had_complete_shards && complete_in(now) == 0;
    }

    /// Shows what can be read of damaged folders too, and then throws.
    void show(std::span<const std::string> paths) {
        member all;
        std::string damage;
        for (const std::string& path : paths) {
            member one = read(path);
            if (!one->damage().empty()) damage = path + ": " + one->damage();
            out << "# " << printable(one->name()) << ", " << count_of(one->replicas(), "replica")
                << (one->has_copysets() ? " in copysets\n" : "\n");
            add(all, path, std::move(one));
        }
        out << "# " << summary(all) << '\n';
        std::map<std::string_view, const void*> sorted;
        for (std::uint32_t shard = 0; shard < all->shards(); ++shard)
            all->for_each_space(shard, [&](auto name, const void* its) { sorted[name] = its; });
        for (const auto& [name, its] : sorted)
            out << json_string(name) << ": " << (its ? all->json_of(its) : "erased") << '\n';
        if (!damage.empty()) throw std::runtime_error(damage);
    }
    int verify(std::span<const std::string> paths) {
        member all;
        const int status =
            verify_each(paths, out, [&](std::size_t i) { add(all, paths[i], whole(paths[i])); });
        if (!all) return status;
        out << summary(all) << '\n';
        return asked.has_flag && complete_in(all) < all->shards() ? 1 : status;
    }
    void back_up(const std::string& folder, const tool_output& to) {
        if (to.lies_in(folder))
            throw std::runtime_error(to.name() + ": a backup must lie outside the member's folder");
        const member found =
            whole(folder, ". Start the member, wait until `shards` finds all "
                          "complete, delete the damaged file if it is there, and back up again");
        const auto is_lost = [&](const auto& records) { return has_lost(found, make(records)); };
        if (!asked.has_flag) expect_replaceable(to, how, is_empty(found), is_lost);
        write_backup(to, found->backup(), how);
        (to.is_stream() ? err : out) << summary(found) << '\n';
    }
    void restore(std::span<const std::string> paths, const std::string& folder) {
        member all;
        for (const std::string& path : paths) add(all, path, whole(path));
        write_into_empty(folder, all->backup(), how);
        out << summary(all) << '\n';
    }
};

} // namespace joinery::extras::detail::shards_tool
