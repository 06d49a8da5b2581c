// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include "../extras/support/child.hpp"
#include "../extras/support/eventually.hpp"

#include <coordination/lock_options.hpp>
#include <extras/advance.hpp>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <new>
#include <string>
#include <sys/mman.h>
#include <utility>
#include <vector>

namespace coordination_test {

namespace coordination = joinery::coordination;

using process = extras_test::child;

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
    return extras_test::eventually(std::ref(is_true), patience, std::chrono::milliseconds(1));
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
