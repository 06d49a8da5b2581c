// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/function_ref.hpp"
#include "../../../wire/codec.hpp"
#include "../../id_set.hpp"
#include "key_trail.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>

namespace joinery::crdt::detail {

/// Entry ids with the keys that lead to their entries, so that a container looks these up and
/// hashes no others. The ids alone decide what is cut: a key too many does no harm.
///
/// State      the ids; keys by 16 bits of the path of their container, each once.
/// Invariant  the bytes of the keys belong to the caller, and outlive this.
/// Cost       O(keys log keys) to make, O(log keys) for a container and O(1) for each of its keys.
class known_keys {
public:
    using bytes = std::span<const std::byte>;

    /// `trails` are what key_scope has written for the entries with these ids.
    known_keys(id_set ids, const containers::column<bytes>& trails) : plain_(std::move(ids)) {
        for (const bytes trail : trails)
            key_scope::read(trail, [&](std::uint16_t in, bytes key) { all_.push_back({in, key}); });
        std::sort(all_.begin(), all_.end());
        const auto same = [](const item& a, const item& b) { return !(a < b); };
        all_.erase(std::unique(all_.begin(), all_.end(), same), all_.end());
        plain_.looks_ = &looks_;
        ids_ = plain_;
        ids_.keys_ = this;
    }
    known_keys(const known_keys&) = delete;
    known_keys& operator=(const known_keys&) = delete;
    ~known_keys() = default;

    /// To be given to crdt::fragment, held and answer, with the state that the trails are of.
    const id_set& ids() const { return ids_; }
    /// How many entries these have looked at so far.
    std::size_t looks() const { return looks_; }

    /// The ids as a container of this type gets them.
    template <class S>
    static const id_set& for_container(const id_set& ids) {
        return locating<S> || ids.keys_ == nullptr ? ids : ids.keys_->plain_;
    }

    /// Calls f(key), in no order, for all keys of the container at `path` that lead to one of the
    /// ids, and perhaps for others. False if they are not known: it has to look at all its keys.
    template <class K, class F>
    static bool for_each(const id_set& ids, entry_id path, F f) {
        return ids.keys_ != nullptr && ids.keys_->for_each_in(path, [&](bytes written) {
            K key{};
            constexpr std::size_t any = ~std::size_t{0} / 8;
            if constexpr (std::same_as<K, std::string>)
                key.assign(reinterpret_cast<const char*>(written.data()), written.size());
            else if (!wire::decode_nested(written, key, {any, any, any}))
                return false; // of another container, by chance
            f(std::as_const(key));
            return true;
        });
    }

private:
    struct item {
        std::uint16_t container = 0;
        bytes key;

        bool operator<(const item& other) const {
            if (container != other.container) return container < other.container;
            return wire::detail::compare(key, other.key) < 0;
        }
    };

    bool for_each_in(entry_id path, containers::function_ref<bool(bytes)> f) const {
        const item first{static_cast<std::uint16_t>(path), {}};
        for (const item* at = std::lower_bound(all_.begin(), all_.end(), first);
             at != all_.end() && at->container == first.container; ++at)
            if (!f(at->key)) return false;
        return true;
    }

    id_set plain_, ids_;
    containers::column<item> all_;
    mutable std::size_t looks_ = 0;
};

} // namespace joinery::crdt::detail
