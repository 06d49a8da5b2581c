// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/prefetch.hpp"

#include <cstddef>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

namespace joinery::crdt::detail {

/// A key and what stands under it.
template <class K, class V>
struct map_entry {
    K first{};
    V second{};
    friend bool operator==(const map_entry&, const map_entry&) = default;
};

/// Whether a key is a string that is too long for its inline buffer.
template <class K>
bool is_on_heap([[maybe_unused]] const K& key) {
    if constexpr (std::is_same_v<K, std::string>) return key.size() > K().capacity();
    return false;
}

/// Prefetches the characters of a key that is a string.
template <class K>
[[gnu::always_inline]] inline void prefetch_key([[maybe_unused]] const K& key) {
    if constexpr (std::is_same_v<K, std::string>) containers::prefetch(key.data());
}

/// Prefetches what an entry points to, as far as that is known.
template <class K, class V>
[[gnu::always_inline]] inline void prefetch_payload(const map_entry<K, V>& of) {
    detail::prefetch_key(of.first);
    if constexpr (requires { prefetch_payload(of.second); }) prefetch_payload(of.second);
}

/// A value where it stands.
template <class T>
struct unboxed {
    T held;

    T& operator*() { return held; }
    const T& operator*() const { return held; }
};

/// A value behind a pointer. Precondition of everything but destruction and assignment: it was not
/// moved from.
template <class T>
class boxed {
public:
    boxed(T value) : held_(std::make_unique<T>(std::move(value))) {}
    boxed(const boxed& other) : held_(std::make_unique<T>(*other)) {}
    boxed(boxed&&) noexcept = default;
    boxed& operator=(const boxed& other) {
        held_ = std::make_unique<T>(*other);
        return *this;
    }
    boxed& operator=(boxed&&) noexcept = default;
    ~boxed() = default;

    T& operator*() { return *held_; }
    const T& operator*() const { return *held_; }

private:
    std::unique_ptr<T> held_;
};

/// How a value stands in a chunk, where others move it aside: behind a pointer if that could fail
/// or take long.
template <class T>
using chunk_slot = std::conditional_t<std::is_nothrow_move_constructible_v<T> &&
                                          std::is_nothrow_move_assignable_v<T> && sizeof(T) <= 256,
                                      unboxed<T>, boxed<T>>;

/// Prefetches what a search in n slots looks at first, so that those cache misses overlap.
template <class Slot>
[[gnu::always_inline]] inline void prefetch_slots(const Slot* first, std::size_t n) {
    for (std::size_t eighth = 1; eighth < 8; ++eighth) containers::prefetch(first + n * eighth / 8);
}
template <class T>
[[gnu::always_inline]] inline void prefetch_slots(const boxed<T>* first, std::size_t n) {
    for (std::size_t i = 0; i < n; ++i) containers::prefetch(&*first[i]);
}

} // namespace joinery::crdt::detail
