// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../document_announcement.hpp"
#include "document_change.hpp"
#include "names.hpp"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip::detail::sets {

struct announcement_key {
    std::string name;
    std::uint64_t id = 0; ///< 0 for the set's own

    friend auto operator<=>(const announcement_key&, const announcement_key&) = default;
};

/// Where an announcement has come from.
struct announcer {
    link_id link = no_link;
    bool is_server = false;
};

/// The announcements of a set and of all its peers (rule S17).
///
/// Invariant  no value is empty.
class announcement_table {
public:
    /// Of one set.
    static constexpr std::size_t max_own = 64;

    struct entry {
        announcer from;
        std::string user;
        std::string value;
    };

    /// Null if there is none.
    const entry* find(const announcement_key& key) const {
        const auto found = all_.find(key);
        return found == all_.end() ? nullptr : &found->second;
    }
    std::size_t count_of(link_id link) const {
        const auto found = by_link_.find(link);
        return found == by_link_.end() ? 0 : found->second.size();
    }
    /// Null if the link has none.
    const announcement_key* first_of(link_id link) const {
        const auto found = by_link_.find(link);
        return found == by_link_.end() || found->second.empty() ? nullptr : &*found->second.begin();
    }
    /// Calls f(announcement_key, entry) for each one about a document under the key.
    template <class F>
    void for_each_under(std::string_view key, F f) const {
        auto each = all_.lower_bound({std::string(key), 0});
        for (; each != all_.end() && covers(key, each->first.name); ++each)
            f(each->first, each->second);
    }
    bool has_others(const std::string& name) const {
        const auto found = all_.lower_bound({name, 1});
        return found != all_.end() && found->first.name == name;
    }
    std::vector<document_announcement> of_others(std::string_view name) const {
        std::vector<document_announcement> found;
        if (!is_name(name)) return found;
        for_each_under(name, [&](const announcement_key& key, const entry& each) {
            if (each.from.link != no_link) found.push_back({key.id, each.user, each.value});
        });
        return found;
    }

    /// An empty value withdraws it.
    void set(const announcement_key& key, entry next) {
        std::set<announcement_key>& of_link = by_link_[next.from.link];
        if (next.value.empty()) {
            all_.erase(key);
            of_link.erase(key);
        } else {
            of_link.insert(key);
            all_.insert_or_assign(key, std::move(next));
        }
    }
    void remove_all_of(link_id link) noexcept {
        const auto found = by_link_.find(link);
        if (found == by_link_.end()) return;
        for (const announcement_key& key : found->second) all_.erase(key);
        by_link_.erase(found);
    }

private:
    std::map<announcement_key, entry> all_;
    std::map<link_id, std::set<announcement_key>> by_link_;
};

} // namespace joinery::gossip::detail::sets
