// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../permissions.hpp"
#include "../datagram/layout.hpp"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// A *key* is the name of a document, or a folder: a prefix that ends in '/', or "" for all.
namespace joinery::gossip::detail::sets {

template <class T>
using name_map = std::map<std::string, T, std::less<>>;

inline constexpr std::size_t max_name = 255;

inline std::string_view text_of(bytes_view bytes) {
    return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

inline bool is_folder(std::string_view key) { return key.empty() || key.back() == '/'; }
inline bool is_name(std::string_view name) { return name.size() <= max_name && !is_folder(name); }
inline bool covers(std::string_view key, std::string_view name) {
    return is_folder(key) ? name.starts_with(key) : name == key;
}

inline void require_name(std::string_view name) {
    if (!is_name(name))
        throw std::invalid_argument(
            "a document's name has 1 to 255 bytes, and does not end in '/'");
}

/// Calls f with each key that covers the name, from "" to the name itself.
template <class F>
void for_each_key_of(std::string_view name, F f) {
    f(std::string_view());
    for (std::size_t end = name.find('/'); end != name.npos; end = name.find('/', end + 1))
        f(name.substr(0, end + 1));
    if (!is_folder(name)) f(name);
}

/// The rights of one link.
///
/// Invariant  no key has right::none.
class grants {
public:
    grants() = default;
    /// Throws std::invalid_argument for a key that is empty or too long, and for a right::none
    /// within a granted folder, which would look like an exception and be none.
    grants(const name_map<right>& rights, right everywhere) {
        add("", everywhere);
        for (const auto& [key, level] : rights) { // a folder comes before what it holds
            if (key.empty() || key.size() > max_name)
                throw std::invalid_argument("a key of permissions::rights has 1 to 255 bytes");
            if (level == right::none && on(key) != right::none)
                throw std::invalid_argument("right::none cannot hide \"" + key +
                                            "\" in a granted folder; move it out of that folder");
            add(key, level);
        }
    }

    void add(std::string_view key, right level) {
        if (level != right::none) by_key_.insert_or_assign(std::string(key), level);
    }
    const name_map<right>& all() const { return by_key_; }

    right on(std::string_view name) const {
        right highest = right::none;
        for_each_key_of(name, [&](std::string_view key) {
            if (const auto found = by_key_.find(key); found != by_key_.end())
                highest = (std::max)(highest, found->second);
        });
        return highest;
    }
    bool include(std::string_view name) const { return on(name) != right::none; }

    /// The keys that lie in no other, so that each readable name has exactly one.
    std::vector<std::string_view> outer_keys() const {
        std::vector<std::string_view> keys;
        for (const auto& [key, level] : by_key_)
            if (keys.empty() || !covers(keys.back(), key)) keys.push_back(key);
        return keys;
    }

private:
    name_map<right> by_key_;
};

} // namespace joinery::gossip::detail::sets
