// SPDX-License-Identifier: Apache-2.0
#include <containers/copy_on_write.hpp>

#include <doctest/doctest.h>

#include <stdexcept>
#include <utility>

namespace copy_on_write_test {

namespace {

// Counts its objects, and fails to make one if `fails`.
struct counted {
    static inline int alive = 0;
    static inline bool fails = false;

    counted() {
        if (fails) throw std::runtime_error("no more");
        ++alive;
    }
    counted(const counted& other) : counted() { number = other.number; }
    counted& operator=(const counted&) = delete;
    ~counted() { --alive; }

    int number = 0;
};

using holder = joinery::containers::copy_on_write<counted>;

holder holding(int number) {
    holder result;
    result.to_change().number = number;
    return result;
}

} // namespace

TEST_CASE("a copy_on_write has no object before the first change and after a reset") {
    holder one;
    CHECK((!one && one.shares_with(holder()) && counted::alive == 0));
    CHECK(one.to_change().number == 0);
    CHECK((one && !one.shares_with(holder()) && counted::alive == 1));
    one.reset();
    CHECK((!one && counted::alive == 0));
    CHECK(*joinery::containers::copy_on_write<int>(7) == 7);
}

TEST_CASE("copies share their object until one of them changes") {
    holder first = holding(1);
    const holder second = first;
    CHECK((first.shares_with(second) && counted::alive == 1));
    ++first.to_change().number;
    CHECK((first->number == 2 && second->number == 1));
    CHECK((!first.shares_with(second) && counted::alive == 2));
}

TEST_CASE("the last owner changes the object where it is") {
    holder first = holding(1);
    holder second = first;
    const counted* const shared = &*first;
    first.reset();
    CHECK(&second.to_change() == shared);
}

TEST_CASE("an assignment drops the former object, unless it assigns a copy_on_write to itself") {
    {
        holder first = holding(1), second = holding(2);
        holder& same = first;
        first = same;
        first = std::move(same);
        CHECK((first->number == 1 && counted::alive == 2));
        first = second;
        CHECK((first->number == 2 && counted::alive == 1));
        second = holding(3);
        CHECK((first->number == 2 && counted::alive == 2));
    }
    CHECK(counted::alive == 0);
}

TEST_CASE("if to_change cannot make an object, nothing has changed") {
    holder none, first = holding(1);
    const holder second = first;
    counted::fails = true;
    CHECK_THROWS_AS(none.to_change(), std::runtime_error);
    CHECK_THROWS_AS(first.to_change(), std::runtime_error);
    counted::fails = false;
    CHECK((!none && first.shares_with(second) && counted::alive == 1));
}

} // namespace copy_on_write_test
