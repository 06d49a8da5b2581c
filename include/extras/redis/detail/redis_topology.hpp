// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "redis_connection.hpp"

#include <cstdint>
#include <set>

namespace joinery::extras::detail {

/// The CRC-16/XMODEM of a key, or of what it has between its first braces, in 14 bits.
inline unsigned redis_slot(std::string_view key) {
    const std::size_t open = key.find('{');
    const std::size_t close = key.find('}', open);
    if (close != std::string_view::npos && close > open + 1)
        key = key.substr(open + 1, close - open - 1);
    unsigned crc = 0;
    for (const char each : key) {
        unsigned top = ((crc >> 8U) ^ static_cast<unsigned char>(each)) & 0xffU;
        top ^= top >> 4U;
        crc = (crc << 8U) ^ (top << 12U) ^ (top << 5U) ^ top;
    }
    return crc % 16'384;
}

/// Which server has which slots, as a Sentinel or a node of the Cluster has last said.
class redis_topology {
public:
    struct range {
        long long first = 0;
        long long last = 16'383;
        std::string master = {};
        std::vector<std::string> replicas = {};
    };

    explicit redis_topology(const redis_options& options) : guides_(options.servers) {
        if (!options.cluster && options.sentinel_master.empty())
            ranges_.push_back({.master = options.servers.front()});
    }

    const std::vector<range>& ranges() const { return ranges_; }
    const range* find(unsigned slot) const {
        const auto found = std::ranges::lower_bound(ranges_, slot, {}, &range::last);
        return found != ranges_.end() && found->first <= slot ? &*found : nullptr;
    }
    bool is_master(const std::string& address) const {
        return std::ranges::find(ranges_, address, &range::master) != ranges_.end();
    }
    void forget_replica(const std::string& address) {
        for (range& each : ranges_) std::erase(each.replicas, address);
    }
    std::uint64_t failovers() const { return failovers_; }

    /// Asks one server: `first` if it is given, else the same as before. `in_doubt` says that a
    /// master has failed, and turns to the next server. Throws as redis_connection does.
    void refresh(const redis_options& options, bool in_doubt, const std::string& first,
                 redis_time end) {
        if (!first.empty() ? first != asked_ : in_doubt || !guide_ || !guide_->is_usable(false)) {
            asked_ = first.empty() ? guides_[turn_++ % guides_.size()] : first;
            guide_.reset();
        }
        try {
            if (!guide_ || !guide_->is_usable(true))
                guide_.emplace(asked_, options.cluster ? options.login : options.sentinel_login,
                               options.tls, end);
            if (options.cluster)
                ask_cluster(options, end);
            else
                ask_sentinel(options.sentinel_master, end);
        } catch (const redis_failure& failure) {
            guide_.reset();
            throw redis_failure(asked_ + ": " + failure.what());
        }
    }

private:
    redis_reply ask(std::initializer_list<std::string_view> words, redis_time end) {
        redis_reply reply = guide_.value().ask(redis_command(words), end);
        if (reply.code() == "NOPERM") throw redis_denied(reply.text.substr(0, 200));
        // One server may not be set up yet. If all refuse from the start, the options are wrong.
        if (const auto lasting = reply.lasting_error(); lasting && ranges_.empty()) {
            refusing_.insert(asked_);
            if (refusing_ == std::set<std::string>(guides_.begin(), guides_.end())) throw *lasting;
        }
        if (reply.is_error()) throw redis_failure(reply.text.substr(0, 200));
        return reply;
    }
    void ask_sentinel(const std::string& name, redis_time end) {
        const std::string said = ask({"SENTINEL", "MASTER", name}, end).field("config-epoch");
        const std::uint64_t epoch = std::strtoull(said.c_str(), nullptr, 10);
        // A Sentinel that lags must not lead back to a master that has yet to step down. Only
        // Sentinels that were set up anew stay behind for long.
        if (epoch < epoch_ && redis_clock::now() - confirmed_ < std::chrono::seconds(30))
            throw redis_failure("the Sentinel has not heard of the last failover");
        const redis_reply master = ask({"SENTINEL", "GET-MASTER-ADDR-BY-NAME", name}, end);
        range all{.master = master.at(0).text + ":" + master.at(1).text};
        const redis_reply replicas = ask({"SENTINEL", "REPLICAS", name}, end);
        for (const redis_reply& each : replicas.elements)
            if (each.field("flags") == "slave" && each.field("master-link-status") == "ok")
                all.replicas.push_back(each.field("ip") + ":" + each.field("port"));
        epoch_ = epoch;
        confirmed_ = redis_clock::now();
        adopt({std::move(all)});
    }
    void ask_cluster(const redis_options& options, redis_time end) {
        const redis_reply reply = ask({"CLUSTER", "SLOTS"}, end);
        if (reply.elements.empty()) throw redis_failure("the node knows of no slots");
        std::set<std::string> nodes(options.servers.begin(), options.servers.end());
        const auto address_of = [&](const redis_reply& node) {
            const std::string& host = node.at(0).text; // empty: that of the node that was asked
            return *nodes
                        .insert((host.empty() ? asked_.substr(0, asked_.rfind(':')) : host) + ":" +
                                std::to_string(node.at(1).number))
                        .first;
        };
        std::vector<range> found;
        for (const redis_reply& each : reply.elements) {
            found.push_back({each.at(0).number, each.at(1).number, address_of(each.at(2))});
            for (std::size_t i = 3; i < each.elements.size(); ++i)
                found.back().replicas.push_back(address_of(each.at(i)));
        }
        std::ranges::sort(found, {}, &range::last);
        guides_.assign(nodes.begin(), nodes.end());
        adopt(std::move(found));
    }
    // A master that hands over some slots stays a master; one that is replaced does not.
    void adopt(std::vector<range> next) {
        ranges_.swap(next);
        if (!std::ranges::all_of(next, [&](const range& old) { return is_master(old.master); }))
            ++failovers_;
    }

    std::vector<range> ranges_;
    std::vector<std::string> guides_;
    std::set<std::string> refusing_; // guides that do not know the master or the command
    std::size_t turn_ = 0;
    std::string asked_;
    std::optional<redis_connection> guide_;
    std::uint64_t epoch_ = 0;
    redis_time confirmed_;
    std::uint64_t failovers_ = 0;
};

} // namespace joinery::extras::detail
