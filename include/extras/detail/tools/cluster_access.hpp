// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../host_parts.hpp"
#include "../../host_settings.hpp"
#include "../runtime/host/option_reader.hpp"
#include "../system/text.hpp"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <optional>
#include <ostream>
#include <span>
#include <string>
#include <system_error>
#include <vector>

namespace joinery::extras::detail {

/// The options with which a tool reaches a running cluster.
struct cluster_access {
    host_settings settings;
    std::optional<std::chrono::seconds> timeout;

    std::chrono::seconds patience() const { return timeout.value_or(std::chrono::seconds(10)); }

    /// The environment may be a member's, whose name and addresses are not the tool's.
    void read(option_reader& reader) {
        arguments& given = reader.command_line();
        for (const std::string each : {"name", "expect", "zone", "status"})
            if (given.mentions(each)) throw usage_error("no such option: --" + each);
        host_settings member;
        reader.read_basics(member);
        reader.read_encrypt(settings);
        reader.read_labels(settings);
        settings.seeds = member.seeds;
        settings.secret = member.secret.empty() ? member.data / "secret" : member.secret;
        const auto is_v6 = [](const std::string& seed) { return seed.starts_with('['); };
        const bool needs_v6 = std::ranges::any_of(settings.seeds, is_v6);
        settings.listen = given.one("listen", needs_v6 ? "[::]:0" : "0.0.0.0:0");
        settings.advertise = given.one("advertise", "");
        if (given.mentions("timeout"))
            timeout.emplace(number_in(given.one("timeout", ""), "--timeout", 1'000'000));
        reader.check();
        if (patience().count() < 3) throw usage_error("--timeout: at least 3 seconds");
        if (settings.seeds.empty()) throw usage_error("--seed is missing: the address of a member");
        // A host would create it.
        if (std::error_code why; !std::filesystem::exists(settings.secret, why))
            throw usage_error("--secret: cannot find " + settings.secret.string() +
                              ": the tool needs a copy of the members' file");
    }
};

/// A backend that keeps nothing.
struct no_disk {
    static std::vector<storage::stored_record> read_all() { return {}; }
    static std::vector<storage::store_result> perform(std::span<const storage::store_request> all) {
        std::vector<storage::store_result> done;
        for (const auto& each : all) done.push_back({each.id, 0, {}});
        return done;
    }
};

/// A tool's host stores nothing, and logs only warnings.
inline host_parts tool_host_parts(const cipher_factory& cipher, std::ostream& err) {
    const auto logger = [&err](const log_record& each) {
        if (each.level != log_level::info && each.event != "small_receive_buffer")
            err << printable(each.message) << '\n';
    };
    return {cipher, no_disk{}, logger};
}

} // namespace joinery::extras::detail
