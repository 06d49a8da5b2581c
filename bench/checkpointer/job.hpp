// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../tests/extras/postgres/postgres_server.hpp"
#include "stores.hpp"
#include "workload.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace joinery::bench::checkpoints {

/// A program that is built beside this one.
inline std::string program(const std::string& name) {
    return std::filesystem::read_symlink("/proc/self/exe").string() + '_' + name;
}

inline std::vector<std::string> free_addresses(int socket_type, std::size_t count) {
    std::vector<std::string> all;
    for (const std::uint16_t port : replicas::free_ports(socket_type, count))
        all.push_back("127.0.0.1:" + std::to_string(port));
    return all;
}

/// A new, empty store that syncs each commit.
class database {
public:
    static bool is_installed(const std::string& kind) {
        return kind == "SQLite" || !extras_test::postgres_server::programs().empty();
    }
    explicit database(const std::string& kind) {
        if (kind != "SQLite") server_.emplace(true);
        replicas::await(kind, [&] { return connect(where())->erase("nothing").ok(); });
    }

    std::string where() const {
        return server_ ? server_->where() : (files_.folder() / "store.db").string();
    }
    /// As examples/processor takes it.
    std::string url() const {
        std::string text = where();
        if (!server_) return "sqlite:" + text;
        std::ranges::replace(text, ' ', '&');
        return "postgresql://?" + text;
    }
    /// The size of each value.
    std::map<std::string, std::size_t> sizes() const {
        std::map<std::string, std::size_t> found;
        const auto note = [&](const storage::entry& it) { found[it.key] = it.value.size(); };
        require(connect(where())->for_each("", note, {1min}).ok(), "a scan has failed");
        return found;
    }

private:
    replicas::processes files_;
    std::optional<extras_test::postgres_server> server_;
};

/// Five processes of worker.cpp.
class job {
public:
    /// A job that `restarts` takes over from processes that were killed.
    job(const database& store, const workload& load, bool restarts = false)
        : command_{program("worker"), restarts ? "restart" : "start", store.where(),
                   std::string(load.name), workers.folder()} {
        const auto addresses = free_addresses(SOCK_DGRAM, worker_count);
        for (const std::string& each : addresses) add_worker(each);
    }

    replicas::processes workers;
    journal log{workers.folder()};

    /// If the seed has crashed, the worker finds the others through the head.
    void add_worker(const std::string& address) {
        if (seed_.empty()) seed_ = address;
        std::vector<std::string> words = command_;
        words.insert(words.end(), {'w' + std::to_string(workers.size()), address, seed_});
        workers.start(words, log.path);
    }

private:
    std::vector<std::string> command_;
    std::string seed_;
};

/// New processes restore the workload's final state, and compare each byte. Returns the time from
/// the first request for an object until the last processor has its groups.
inline double restore_seconds(const database& store, const workload& load) {
    job next(store, load, true);
    next.log.await("verified", worker_count, [&](const entry& it) {
        require(it.epoch >= load.epochs, "a committed epoch is lost");
        return true;
    });
    return seconds_between(std::ranges::min(next.log.all("get"), {}, &entry::began).began,
                           next.log.all("restored").back().ended);
}

} // namespace joinery::bench::checkpoints
