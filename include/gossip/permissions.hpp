// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/detail/shared/name_of.hpp"

#include <cstdint>
#include <functional>
#include <iosfwd>
#include <map>
#include <string>
#include <string_view>

namespace joinery::gossip {

using wire::name_of;

/// What a user may do with a document of a set. Each right includes those before it.
enum class right : std::uint8_t { none, read, write, erase };

template <class Traits>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out, right level) {
    return out << name_of(level);
}

/// What document_set::serve grants to one link. By default that is nothing.
template <class State>
struct permissions {
    /// Names the account, in at most 255 bytes. It is needed if `rights` let write.
    /// Others see it beside this link's announcements.
    std::string user = {};
    /// By the name of a document, or of a folder with its final '/'. The highest right that
    /// matches counts, so an entry cannot take away what its folder grants.
    std::map<std::string, right, std::less<>> rights = {};
    /// The right on all documents.
    right everywhere = right::none;
    /// If it is set, a write needs right::write and then its consent. `news` is a delta of what
    /// would change in `state`. Precondition: it does not change that document.
    std::function<bool(std::string_view name, const State& state, const State& news)> accept = {};
};

} // namespace joinery::gossip
