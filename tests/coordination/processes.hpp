// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include <coordination/lock_options.hpp>
#include <extras/advance.hpp>

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <iostream>
#include <memory>
#include <new>
#include <string>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

namespace coordination_test {

namespace coordination = joinery::coordination;

/// A process that runs f() and is killed with this object. Precondition: this process has no other
/// threads.
class process {
public:
    process() = default;
    template <class F>
    explicit process(F f) {
        std::cout.flush();
        id_ = ::fork();
        REQUIRE(id_ >= 0);
        if (id_ != 0) return;
        ::prctl(PR_SET_PDEATHSIG, SIGKILL);
        ::alarm(120);
        int code = 0;
        try {
            f();
        } catch (const std::exception& failed) {
            std::cerr << "thrown in a child: " << failed.what() << '\n';
            code = 1;
        }
        ::_exit(code);
    }
    process(process&& other) noexcept : id_(std::exchange(other.id_, 0)) {}
    process& operator=(process&& other) noexcept {
        std::swap(id_, other.id_);
        return *this;
    }
    ~process() { kill(); }

    void signal(int number) const {
        // A stopped process gets SIGHUP if its group is orphaned, as when the test's shell exits.
        if (number == SIGSTOP) ::setpgid(id_, id_);
        ::kill(id_, number);
    }
    void kill() {
        if (id_ <= 0) return;
        signal(SIGKILL);
        wait();
    }
    /// Its exit code, or minus the signal that ended it.
    int wait() {
        int status = 0;
        ::waitpid(std::exchange(id_, 0), &status, 0);
        return WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
    }

private:
    ::pid_t id_ = 0;
};

/// A T that this process shares with those that it starts.
template <class T>
class shared_memory {
public:
    shared_memory() {
        void* at =
            ::mmap(nullptr, sizeof(T), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
        REQUIRE(at != MAP_FAILED);
        its_ = new (at) T();
    }
    shared_memory(const shared_memory&) = delete;
    shared_memory& operator=(const shared_memory&) = delete;
    ~shared_memory() { ::munmap(its_, sizeof(T)); }
    T* operator->() const { return its_; }
    T& operator*() const { return *its_; }

private:
    T* its_;
};

/// What many processes append to.
template <class T, std::size_t Capacity = 20000>
struct history {
    std::atomic<std::size_t> size = 0;
    T all[Capacity];

    void add(const T& made) {
        const std::size_t at = size++;
        if (at < Capacity) all[at] = made;
    }
    std::vector<T> list() const { return {all, all + (std::min)(size.load(), Capacity)}; }
};

template <class Condition>
bool wait_for(Condition is_true, std::chrono::milliseconds patience = std::chrono::seconds(20)) {
    const auto end = std::chrono::steady_clock::now() + patience;
    while (!is_true()) {
        if (std::chrono::steady_clock::now() > end) return false;
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    return true;
}

inline coordination::lock_options one(std::string name, std::chrono::milliseconds ttl) {
    coordination::lock_options made;
    made.name = std::move(name);
    made.cell = made.name + " locks";
    made.id = joinery::extras::new_id();
    made.ttl = ttl;
    return made;
}

} // namespace coordination_test
