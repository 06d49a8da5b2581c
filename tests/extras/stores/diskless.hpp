// SPDX-License-Identifier: Apache-2.0
// Processes that keep their data in a server, and the servers for them.
#pragma once

#include <doctest/doctest.h>

#include "../postgres/postgres_server.hpp"
#include "../s3/aws_environment.hpp"
#include "../s3/s3_server.hpp"
#include "../support/child.hpp"
#include "../support/eventually.hpp"
#include "../support/own_address.hpp"
#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"

#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <list>
#include <optional>
#include <string>
#include <thread>
#include <unistd.h>
#include <vector>

namespace extras_test::diskless {

using namespace std::chrono_literals;
using words = std::vector<std::string>;

inline std::string url_of(const postgres_server& server) {
    return "postgres://joinery:hunter2@" + own_address() + ":" + server.port() + "/postgres";
}
/// Of the servers that are installed. All cases share them.
inline words servers() {
    static std::optional<postgres_server> database;
    static std::optional<s3_server> bucket;
    words urls;
    if (has_postgres()) urls.push_back(url_of(database ? *database : database.emplace()));
    if (!has_s3()) return urls;
    static const aws_environment aws(bucket.emplace().endpoint());
    ::setenv("AWS_ENDPOINT_URL", bucket->endpoint().c_str(), 1);
    ::setenv("AWS_ACCESS_KEY_ID", s3_server::access_key, 1);
    ::setenv("AWS_SECRET_ACCESS_KEY", s3_server::secret_key, 1);
    urls.emplace_back("s3://bucket/cluster");
    return urls;
}

inline bool poll_until(const std::function<bool()>& holds) { return eventually(holds, 90s, 50ms); }
inline bool says(const child& process, const std::string& text) {
    return process.output().find(text) != std::string::npos;
}

/// Starts processes, each in a new folder that must stay empty.
class machines {
public:
    using main_function = int (*)(int, char**);

    explicit machines(std::string url, main_function counter = nullptr)
        : url_(std::move(url)), counter_(counter) {
        write_file(path("secret"), std::string(32, 's'));
    }
    std::string path(const std::string& name) const { return place_.path() / name; }

    /// `program`: a file, or empty for the counter. It reads `input`.
    child& start(const std::string& program, const std::string& name, words more, int input = -1) {
        const std::string disk = path("disk" + std::to_string(++disks_));
        std::filesystem::create_directory(disk);
        if (std::filesystem::exists(path("web0")))
            std::filesystem::create_directory_symlink(path("web0"), disk + "/web0");
        more.insert(more.begin(), {program.empty() ? "counter" : program, "--name", name, "--data",
                                   url_, "--secret", path("secret")});
        return running_.emplace_back(disk + ".log", [&] {
            ::alarm(280);
            std::filesystem::current_path(disk);
            std::vector<char*> argv;
            for (std::string& each : more) argv.push_back(each.data());
            argv.push_back(nullptr);
            if (input >= 0) ::dup2(input, STDIN_FILENO);
            return program.empty() ? counter_(static_cast<int>(more.size()), argv.data())
                                   : ::execv(argv[0], argv.data());
        });
    }
    child& count(const std::string& name, std::uint64_t until) {
        return start("", name,
                     {"--listen=127.0.0.1:0", "--status=0", "--until", std::to_string(until)});
    }
    /// Three members. Returns the first one, which alone reads `first_input`.
    child& cluster(const std::string& program, const std::string& name, const words& options,
                   int first_input = -1, int other_input = -1) {
        for (int i = 2; i >= 0; --i) {
            words all{"--expect=3", "--log-format=text",
                      "--seed",     own_address() + ":7110",
                      "--seed",     own_address() + ":7111",
                      "--listen",   own_address() + ":711" + std::to_string(i)};
            all.insert(all.end(), options.begin(), options.end());
            start(program, name + std::to_string(i), all, i == 0 ? first_input : other_input);
        }
        return running_.back();
    }
    std::string logs() const {
        std::string all;
        for (const child& each : running_) all += each.output();
        return all;
    }
    void kill_all() {
        CHECK(logs().find("hunter2") == std::string::npos);
        for (child& each : running_) each.signal(SIGKILL);
        MESSAGE(url_.substr(0, url_.find(':')) << ": " << running_.size() << " disks lost");
        running_.clear();
        for (int i = 1; i <= disks_; ++i)
            for (const auto& each :
                 std::filesystem::directory_iterator(path("disk" + std::to_string(i))))
                CHECK(each.path().filename() == "web0");
    }

private:
    std::string url_;
    main_function counter_;
    scratch place_;
    int disks_ = 0;
    std::list<child> running_;
};

} // namespace extras_test::diskless
