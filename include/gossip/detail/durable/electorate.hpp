// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/replica_id.hpp"
#include "../../../crdt/version_vector.hpp"
#include "../../../wire/hash.hpp"
#include "../datagram/layout.hpp"
#include "../datagram/roster.hpp"
#include "../own_bytes.hpp"
#include "numbered.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The others who may have this replica's updates. A restart asks them all, and where the size of
/// the cluster is not given, a majority of them acknowledges.
///
/// State      the names that were met and have not left, each with its latest incarnation.
/// Invariant  a name goes only when that incarnation has said goodbye, to this replica or to
///            another. Goodbyes travel in the numbers of the state, under an id made from the name.
///            Or it goes by an operator's removal: a second number, which is odd until somebody
///            finds the name alive. Where the size is given, it goes once it has been replaced.
/// Cost       follow O(members log members).
class electorate {
public:
    static constexpr const char* record_name = "replica-members";

    std::size_t size() const { return names_.size(); }
    bool contains(const std::string& name) const { return names_.contains(name); }

    /// The names without a live member.
    std::vector<std::string> absent(const roster& all) const {
        auto rest = names_;
        for (const member_id each : all.live()) rest.erase(all.find(each)->known.name);
        std::vector<std::string> found;
        found.reserve(rest.size());
        for (const auto& each : rest) found.push_back(each.first);
        return found;
    }
    static crdt::version_vector removal(const crdt::version_vector& numbers,
                                        const std::string& name) {
        const crdt::replica_id id = removal_of(name);
        return crdt::version_vector::of(id, (std::max)(numbers.get(id), least_mark) | 1U);
    }
    /// The goodbyes in the roster that `numbers` lack, and the returns of removed members.
    static crdt::version_vector goodbyes(const roster& all, const crdt::version_vector& numbers) {
        crdt::version_vector made;
        all.for_each([&](const member& each) {
            const peer& its = each.known;
            if (each.listed && its.status == member_status::left &&
                !has_left(numbers, its.name, its.incarnation))
                made.merge(
                    crdt::version_vector::of(goodbye_of(its.name), count_of(its.incarnation)));
            if (each.live() && its.status == member_status::alive &&
                is_removed(numbers, its.name)) {
                const crdt::replica_id id = removal_of(its.name);
                made.merge(crdt::version_vector::of(id, numbers.get(id) + 1));
            }
        });
        return made;
    }

    /// Takes in who has come and gone, up to `most` names. True if something has changed.
    bool follow(const roster& all, const crdt::version_vector& numbers, const std::string& self,
                std::size_t most) {
        auto next = names_;
        all.for_each([&](const member& each) {
            if (!each.listed || each.known.status != member_status::left) return;
            const auto at = next.find(each.known.name);
            if (at != next.end() && at->second <= each.known.incarnation) next.erase(at);
        });
        std::erase_if(next,
                      [&](const auto& each) { return is_gone(numbers, each.first, each.second); });
        all.for_each([&](const member& each) {
            const peer& its = each.known;
            if (!each.listed || its.status == member_status::left || its.name == self) return;
            if (!each.live() && is_gone(numbers, its.name, its.incarnation)) return;
            if (next.size() < most || next.contains(its.name))
                next[its.name] = (std::max)(next[its.name], its.incarnation);
        });
        return std::exchange(names_, next) != next;
    }

    /// The same where the cluster has `expected` members. While so many are live, it may forget
    /// those that are not. These names do not vote, and have the incarnation 0 for that.
    bool follow_live(const roster& all, const std::string& self, std::size_t most,
                     std::size_t expected, bool may_forget) {
        decltype(names_) next;
        for (const member_id each : all.live()) next[all.find(each)->known.name] = 0;
        next.erase(self);
        if (!may_forget || next.size() + 1 < expected) {
            const auto left = names_that_left(all);
            for (const auto& each : names_)
                if (next.size() < most && !left.contains(each.first)) next[each.first] = 0;
        }
        return std::exchange(names_, next) != next;
    }
    /// For a backup, which may begin another cluster.
    electorate only_voters() const {
        electorate voters = *this;
        std::erase_if(voters.names_, [](const auto& each) { return each.second == 0; });
        return voters;
    }

    /// A count, each name and incarnation, and a hash of that.
    std::vector<std::byte> encoded() const {
        wire::writer w;
        w.varint(names_.size());
        for (const auto& [name, incarnation] : names_) putter{w}.text(name).fixed(incarnation);
        w.fixed64(wire::content_hash64(w.bytes()));
        return w.take();
    }
    /// Nothing if the bytes are damaged.
    static std::optional<electorate> decoded(bytes_view bytes) {
        electorate made;
        wire::reader r(bytes, limits_of_own_bytes({}));
        for (std::uint64_t left = r.varint(); left > 0 && r.ok(); --left) {
            std::string_view name;
            std::uint64_t incarnation = 0;
            getter{r}.text(name).fixed(incarnation);
            made.names_.emplace(name, incarnation);
        }
        const std::size_t length = r.offset();
        const std::uint64_t hash = r.fixed64();
        if (!r.ok() || r.left() != 0 || hash != wire::content_hash64(bytes.first(length)))
            return std::nullopt;
        return made;
    }

private:
    /// The names whose latest run has said goodbye.
    static std::set<std::string_view> names_that_left(const roster& all) {
        std::map<std::string_view, const peer*> latest;
        all.for_each([&](const member& each) {
            if (!each.listed) return;
            const peer*& its = latest[each.known.name];
            if (its == nullptr || its->incarnation < each.known.incarnation) its = &each.known;
        });
        std::set<std::string_view> found;
        for (const auto& [name, its] : latest)
            if (its->status == member_status::left) found.insert(name);
        return found;
    }
    static crdt::replica_id goodbye_of(const std::string& name) {
        return crdt::replica_id::of(name, ~std::uint64_t{0});
    }
    /// Counts go from 1 to 2^63 - 1, whatever incarnation a member claims.
    static std::uint64_t count_of(std::uint64_t incarnation) {
        return std::max<std::uint64_t>(incarnation / 2, 1);
    }
    static bool has_left(const crdt::version_vector& numbers, const std::string& name,
                         std::uint64_t incarnation) {
        return numbers.get(goodbye_of(name)) >= count_of(incarnation);
    }
    static crdt::replica_id removal_of(const std::string& name) {
        return crdt::replica_id::of(name, ~std::uint64_t{1});
    }
    /// Not at the greatest count, which could never be undone.
    static bool is_removed(const crdt::version_vector& numbers, const std::string& name) {
        const std::uint64_t count = numbers.get(removal_of(name));
        return count % 2 == 1 && count < crdt::max_count;
    }
    static bool is_gone(const crdt::version_vector& numbers, const std::string& name,
                        std::uint64_t incarnation) {
        return has_left(numbers, name, incarnation) || is_removed(numbers, name);
    }

    std::map<std::string, std::uint64_t> names_;
};

} // namespace joinery::gossip::detail
