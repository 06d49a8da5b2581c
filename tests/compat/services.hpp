// SPDX-License-Identifier: Apache-2.0
#pragma once

// The service, the live job and the shards whose data write_services.hpp stores and
// services_test.cpp opens. Types and names never change, since stored data has them.

#include "../extras/support/whole_files.hpp"
#include "folders.hpp"

#include <crdt/quantiles.hpp>
#include <crdt/top.hpp>
#include <extras/backend_of.hpp>
#include <extras/csv.hpp>
#include <extras/encoded_backend.hpp>
#include <extras/encoded_store.hpp>
#include <extras/guarded.hpp>
#include <extras/job_archive.hpp>
#include <extras/records.hpp>
#include <extras/shards_tool.hpp>
#include <extras/shared_node.hpp>
#include <extras/sodium/audit_log.hpp>
#include <extras/sodium/sodium_keys.hpp>
#include <extras/sqlite/sqlite.hpp>
#include <extras/tool.hpp>
#include <extras/zlib/logs.hpp>
#include <extras/zstd/zstd_compressor.hpp>
#include <stream/aggregate.hpp>

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <sstream>
#include <string>
#include <vector>

namespace compat {

namespace shards = joinery::shards;
namespace storage = joinery::storage;
namespace wire = joinery::wire;
using namespace std::chrono_literals;

inline void ensure(bool holds, const std::string& what) {
    if (!holds) throw std::runtime_error("cannot " + what);
}

inline extras::host_settings named(const std::string& name, const path& data) {
    extras::host_settings settings = alone_in(data);
    settings.name = name;
    settings.linger = 0ms;
    return settings;
}

template <class Of, class Parts = extras::codec>
void run_tool(const std::vector<std::string>& words, const Parts& parts = {}) {
    std::vector<const char*> argv{"tool"};
    for (const std::string& each : words) argv.push_back(each.c_str());
    std::ostringstream out;
    const int status =
        joinery::tool<Of>(static_cast<int>(argv.size()), argv.data(), parts, out, out);
    ensure(status == 0, words[0] + ": " + out.str());
}

// A service.

inline constexpr std::uint64_t noon_ms = 1'699'963'200'000; // 2023-11-14 12:00 UTC

struct site {
    BOOST_HANA_DEFINE_STRUCT(site,
                             (crdt::expiring_map<std::string, std::string, 600'000>, sessions),
                             (crdt::quantiles, ms), (crdt::top<2>, pages));
    static constexpr std::string_view schema_name = "site";
    friend bool operator==(const site&, const site&) = default;
};

/// Visit n comes n seconds after noon and takes n ms.
template <class Replica>
gossip::ticket add_visit(Replica& replica, std::uint64_t n) {
    const crdt::stamp_t stamp = crdt::hybrid_clock().tick(noon_ms + n * 1000);
    replica.update(&site::sessions, [&](auto& all, auto me) {
        return all.put(me, stamp, "session " + std::to_string(n), "user " + std::to_string(n));
    });
    replica.update(&site::ms,
                   [&](auto& ms, auto me) { return ms.add(me, static_cast<double>(n)); });
    return replica.update(
        &site::pages, [&](auto& all, auto me) { return all.add(me, n % 4 == 0 ? "/cart" : "/"); });
}

inline extras::codec codec_of(const path& folder) {
    return {extras::zstd_compressor(), extras::sodium_keys({folder / "keys"})};
}
inline extras::host in_folder(const path& folder) { return extras::host(named("ann", folder)); }
inline extras::host in_encoded_folder(const path& folder) {
    return extras::host(named("ann", folder),
                        {.wrap_backend = extras::encode_with(codec_of(folder))});
}
inline extras::host in_database(const path& folder) {
    extras::host_settings settings = named("ann", "sqlite:" + (folder / "store.db").string());
    settings.secret = folder / "secret";
    extras_test::write_file(settings.secret, std::string(32, 's'));
    std::filesystem::permissions(settings.secret, std::filesystem::perms::owner_all);
    return extras::host(settings, {.open_backend = extras::backend_of<extras::sqlite>});
}
inline constexpr const char* audit_secret = "for this test only";

// A live job.

struct traffic {
    BOOST_HANA_DEFINE_STRUCT(traffic, (stream::count, hits), (stream::sum, total),
                             (stream::distinct, users), (stream::quantiles, ms),
                             (stream::top<1>, regulars), (stream::min, fastest),
                             (stream::max, slowest), (stream::best<1, std::string>, unluckiest));
};

struct live_run {
    bool is_complete = false; ///< the log no longer grows
    bool has_archive = true;
    std::function<void(std::int64_t ms)> on_record = [](std::int64_t) {};
    std::function<void()> on_window = [] {}; ///< inside the sink's transaction
    std::string logs = "access.csv";
    stream::window_options windows = {.size = 1min, .delay = 0s};
};

/// Aggregates the logs. The sink only appends, so a window written twice shows.
inline bool run_live_job(extras::host& host, const path& folder, const live_run& how) {
    extras::csv source(extras::logs({(folder / how.logs).string()}, {.complete = how.is_complete}));
    extras::sqlite_sink sink((folder / "out.db").string());
    sink.execute("CREATE TABLE IF NOT EXISTS traffic (line TEXT)");
    extras::sqlite archive((folder / "archive.db").string());
    stream::worker_options options{.copies = 1,
                                   .patience = 100ms,
                                   .emit_every = 50ms,
                                   .checkpoint_every = 1h,
                                   .compressor = extras::zstd_compressor()};
    if (how.has_archive) options.archive = extras::job_archive(archive, "traffic");
    const auto add = [&how](const stream::message& record, auto& out) {
        const stream::number ms = record.number("ms");
        const auto user = record.text("user");
        how.on_record(ms.integer());
        out.add("shop", record.time("at"), {1, ms, user, ms, user, ms, ms, {ms, user}});
    };
    stream::worker worker(host.identity(), options,
                          stream::aggregate<std::string, traffic>(how.windows, add));
    return host.run(worker, source, sink, [&](auto& db, const auto& window) {
        for (const auto& [key, t] : window.rows) {
            std::ostringstream line;
            line << key << ' ' << t.hits.value() << ' ' << t.total.value() << ' ' << t.users.value()
                 << ' ' << t.ms.at(0.5) << ' ' << t.regulars.json() << ' '
                 << t.fastest.value().value() << ' ' << t.slowest.value().value() << ' '
                 << t.unluckiest.value().at(0).second << '\n';
            db.insert("traffic", line.str());
        }
        how.on_window();
    });
}

// Shards, and records in a database.

struct cart {
    BOOST_HANA_DEFINE_STRUCT(cart, (crdt::g_counter, cents));
    static constexpr std::string_view schema_name = "cart";
    friend bool operator==(const cart&, const cart&) = default;
};
struct buy {
    BOOST_HANA_DEFINE_STRUCT(buy, (std::uint64_t, cents));
    static constexpr std::string_view schema_name = "buy";
    void operator()(gossip::changes<cart>& change) const {
        change(&cart::cents, [&](auto& sum, auto me) { return sum.increment(me, cents); });
    }
};
using cart_node = extras::shared_node<cart, buy>;

inline constexpr std::uint64_t cart_count = 16;
inline std::string cart_name(std::uint64_t n) { return "cart " + std::to_string(n); }
inline const std::vector<std::string> member_names{"m1", "m2", "m3"};

/// Three members, of which two own each shard. The first compacts its log early.
inline std::deque<cart_node> start_members(const path& folder, bool copysets = false) {
    std::deque<cart_node> members;
    for (const std::string& name : member_names) {
        extras::host_settings settings = named(name, folder);
        settings.expect = member_names.size();
        shards::options options{.replicas = 2, .shards = 8, .copysets = copysets};
        if (members.empty())
            options.least_log = 500;
        else
            settings.seeds = {members.front().address()};
        members.emplace_back(settings, extras::host_parts{}, options);
    }
    return members;
}

/// The shard and the owners of each cart.
inline std::string placement(cart_node& node) {
    std::string all;
    for (std::uint64_t n = 0; n < cart_count; ++n) {
        const std::uint32_t shard = node.shard_of(cart_name(n));
        all += cart_name(n) + ": " + std::to_string(shard);
        for (const std::string& owner : node.status(shard).owners) all += ' ' + owner;
        all += '\n';
    }
    return all;
}

inline void run_shards_tool(const std::vector<std::string>& words) {
    run_tool<shards::node<cart, buy>, extras::tool_parts>(words);
}

} // namespace compat
