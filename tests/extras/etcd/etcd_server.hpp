// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../skip.hpp"
#include "../support/server_process.hpp"

#include <cstddef>
#include <filesystem>
#include <string>
#include <vector>

namespace extras_test {

/// An etcd of our own with one member or more. It ends with this object.
class etcd_server {
public:
    /// What JOINERY_ETCD names, or that of the system; empty if there is none.
    static std::string program() { return find_program("etcd", "JOINERY_ETCD"); }

    /// A later flag overrides an earlier one. With --cert-file clients need TLS.
    explicit etcd_server(std::size_t members = 1, const std::vector<std::string>& flags = {})
        : members_(members) {
        for (std::size_t i = 0; i < members; ++i) members_[i].launch(command(i, flags));
    }

    /// The clients' addresses of all members.
    std::vector<std::string> where() const {
        std::vector<std::string> all;
        for (std::size_t i = 0; i < members_.size(); ++i) all.push_back(at(i, 0));
        return all;
    }
    void start(std::size_t i) { members_[i].start(); }
    void signal(std::size_t i, int number) const { members_[i].signal(number); }
    void kill(std::size_t i) { members_[i].kill(); }
    /// The folder of a member's data, to copy while that is down.
    std::filesystem::path data(std::size_t i) const { return members_[i].data(); }
    std::string log() const {
        std::string all;
        for (const server_process& each : members_) all += each.log();
        return all;
    }

private:
    std::vector<std::string> command(std::size_t i, const std::vector<std::string>& flags) const {
        std::string all, scheme = "http://";
        for (const std::string& each : flags)
            if (each.starts_with("--cert-file")) scheme = "https://";
        for (std::size_t j = 0; j < members_.size(); ++j)
            all += (j == 0 ? "m" : ",m") + std::to_string(j) + "=http://" + at(j, 1);
        std::vector<std::string> words{program(),
                                       "--name=m" + std::to_string(i),
                                       "--data-dir=" + data(i).string(),
                                       "--listen-client-urls=" + scheme + at(i, 0),
                                       "--advertise-client-urls=" + scheme + at(i, 0),
                                       "--listen-peer-urls=http://" + at(i, 1),
                                       "--initial-advertise-peer-urls=http://" + at(i, 1),
                                       "--initial-cluster=" + all,
                                       "--heartbeat-interval=50",
                                       "--election-timeout=500",
                                       "--logger=zap",
                                       "--log-level=warn"};
        words.insert(words.end(), flags.begin(), flags.end());
        return words;
    }
    std::string at(std::size_t member, std::size_t port) const {
        return address_ + ":" + std::to_string(first_port_ + port + 10 * member);
    }

    // Several servers of one process have other ports.
    std::size_t first_port_ = 2379 + 100 * made_++;
    inline static std::size_t made_ = 0;
    std::string address_ = own_address();
    std::vector<server_process> members_;
};

inline bool has_etcd() { return joinery_test::has(!etcd_server::program().empty(), "etcd"); }

} // namespace extras_test
