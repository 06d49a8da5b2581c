// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/aside.hpp"
#include "../../../containers/search_tree.hpp"
#include "../entries/short_form.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <new>
#include <tuple>
#include <type_traits>
#include <utility>

// A key stands once in a map and in its bytes, however many dots lie below it. To hash or compare
// it for each of them would take time in proportion to the square of those bytes.
namespace joinery::crdt::detail {

/// The bytes of a key that its type does not bound, roughly. Only a key whose parts are not known
/// is encoded for this, since that costs more than comparing it.
template <class K>
std::size_t unbounded_bytes([[maybe_unused]] const K& key) {
    std::size_t all = 0;
    if constexpr (std::is_trivially_destructible_v<K>) {
        return all;
    } else if constexpr (wire::detail::is_string<K>) {
        return key.size();
    } else if constexpr (wire::detail::is_vector<K>) {
        for (const auto& each : key) all += 1 + detail::unbounded_bytes(each);
        return all;
    } else if constexpr (wire::detail::is_tuple<K>) {
        std::apply([&](const auto&... each) { ((all += detail::unbounded_bytes(each)), ...); },
                   key);
        return all;
    } else if constexpr (std::is_same_v<K, wire::unknown_members>) {
        return key.bytes().size();
    } else if constexpr (wire::detail::field_coded<K> && !wire::native<K>) {
        wire::for_each_field<K>(
            [&]<class Field>(Field) { all += detail::unbounded_bytes(Field::get(key)); });
        return all;
    } else {
        try {
            return detail::nested_size(key);
        } catch (const std::bad_alloc&) {
            throw;
        } catch (...) {
            return 0; // a key may refuse to be written, and still be merged
        }
    }
}

/// Whether to remember a result for a key costs less than to find it again.
template <class K>
bool is_long_key(const K& key) {
    constexpr std::size_t most_bytes = 256;
    return detail::unbounded_bytes(key) > most_bytes;
}

/// A key by its address, in the order of the keys.
template <class K, class Less = std::less<>>
struct key_pointer {
    const K* key = nullptr;
    bool operator<(const key_pointer& other) const { return Less{}(*key, *other.key); }
};

/// Remembers results for long keys by their addresses, so that it never reads them.
///
/// State      (key, another object) -> result; nothing on the heap until a key is long.
/// Invariant  the caller clears it before any of those objects goes.
/// Cost       O(log long keys).
template <class Result>
class long_key_results {
public:
    /// find(), which is called only once for a long key and what it is looked up in or compared to.
    template <class K, class Other, class Find>
    Result get(const K& key, const Other& other, Find find) {
        const addresses name{reinterpret_cast<std::uintptr_t>(std::addressof(key)),
                             reinterpret_cast<std::uintptr_t>(std::addressof(other))};
        if (known_) [[unlikely]]
            if (const auto found = known_->find(name); found != known_->end()) return found->second;
        const bool is_long = detail::is_long_key(key); // first what may fail
        const Result result = find();
        if (is_long) [[unlikely]]
            remember(name, result);
        return result;
    }
    void clear() noexcept { known_.reset(); }

private:
    using addresses = std::pair<std::uintptr_t, std::uintptr_t>;

    /// find() may have begun a change, so this must not fail.
    void remember(const addresses& name, const Result& result) noexcept {
        try {
            if (!known_) known_.emplace();
            (*known_)[name] = result;
        } catch (const std::bad_alloc&) {
            clear();
        }
    }

    containers::aside<containers::tree_map<addresses, Result>> known_;
};

} // namespace joinery::crdt::detail
