// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../replica/process.hpp"

#include <chrono>
#include <cstdint>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>

namespace joinery::bench::consumers {

using replicas::now;
using replicas::require;

#ifdef KAFKA_TOOL
inline constexpr const char* kafka_tool = KAFKA_TOOL;
#else
inline constexpr const char* kafka_tool = "joinery_bench_kafka_tool";
#endif

inline double cpu_seconds_of(pid_t process) {
    clockid_t clock{};
    require(::clock_getcpuclockid(process, &clock) == 0, "a process has ended");
    return static_cast<double>(replicas::ns_of(clock)) / 1e9;
}

// Parts of the names of a JVM's threads. The serial collector runs in the second.
inline constexpr std::string_view jvm_compiler = "CompilerThre", jvm_collector = "VM Thread";

/// The CPU time of the threads whose names have this text, as long as none of them ends.
inline double thread_seconds_of(pid_t process, std::string_view name) {
    double nanoseconds = 0;
    for (const auto& thread :
         std::filesystem::directory_iterator("/proc/" + std::to_string(process) + "/task")) {
        std::string title;
        std::getline(std::ifstream(thread.path() / "comm"), title);
        double used = 0;
        if (title.find(name) != std::string::npos)
            std::ifstream(thread.path() / "schedstat") >> used;
        nanoseconds += used;
    }
    return nanoseconds / 1e9;
}

/// The broker of the tests, with both compilers. Construct it while this process has no other
/// child.
class broker {
public:
    /// Throws std::runtime_error if it is not installed.
    broker() {
        tool_.start({"env",
                     "_JAVA_OPTIONS=-XX:TieredStopAtLevel=4 -XX:-UseDynamicNumberOfCompilerThreads",
                     kafka_tool, "broker"});
        address_ = tool_[0].line();
        tool_id_ = child_of(::getpid());
        java_ = child_of(tool_id_);
    }
    ~broker() {
        ::shutdown(tool_[0].handle(), SHUT_WR); // it then removes its folder
        while (!tool_.has_ended(0)) std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }

    const std::string& address() const { return address_; }
    /// Without its compiler's, which would fall on the side that runs first.
    double cpu_seconds() const {
        return cpu_seconds_of(java_) - thread_seconds_of(java_, jvm_compiler);
    }

    /// For a setting, as NAME=VALUE, that Kafka cannot change while it runs.
    void restart_with(const std::string& setting) {
        const std::string folder = "/proc/" + std::to_string(java_) + "/cwd";
        std::ofstream(folder + "/server.properties", std::ios::app) << setting << '\n';
        tool_[0].send("kill\nstart\n");
        address_ = tool_[0].line();
        java_ = child_of(tool_id_);
    }

    void make_topic(const std::string& name, std::int32_t partitions) const {
        replicas::processes tool;
        tool.start({kafka_tool, "make", address_, name, std::to_string(partitions)});
        replicas::await("the topic " + name, [&] { return tool.has_ended(0); });
    }
    std::string unused_name() { return "bench" + std::to_string(++names_); }

private:
    static pid_t child_of(pid_t parent) {
        for (const auto& each : std::filesystem::directory_iterator("/proc")) {
            std::string line, state;
            std::getline(std::ifstream(each.path() / "stat"), line);
            pid_t found_parent = 0;
            std::istringstream(line.substr(line.rfind(')') + 1)) >> state >> found_parent;
            if (found_parent == parent) return std::stoi(line);
        }
        throw std::runtime_error("the broker has no process");
    }

    replicas::processes tool_;
    std::string address_;
    pid_t tool_id_ = 0, java_ = 0;
    int names_ = 0;
};

} // namespace joinery::bench::consumers
