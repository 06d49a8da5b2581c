// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/search_tree.hpp"
#include "../../../wire/hash.hpp"
#include "../../peer.hpp"
#include "member.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The sums of a roster, by the first bits of each run.
inline constexpr std::size_t buckets = 32;
using bucket_sums = std::array<std::uint32_t, buckets>;
constexpr std::size_t bucket_of(std::uint64_t run) { return run >> 59U; }

/// All that this process has a link with.
///
/// State      the members; where each run and address and name is; the live ones in a list, and
///            sums of their runs.
/// Invariant  references stay valid until the member is erased.
/// Cost       O(log members); a member takes about 600 bytes.
class roster {
public:
    std::size_t size() const { return all_.size(); }
    const std::vector<member_id>& live() const { return live_; }
    const bucket_sums& sums() const { return sums_; }
    /// Changes whenever a member comes to be live, is so no more, or has moved.
    std::uint64_t changes() const { return changes_; }

    /// The member, or null.
    auto* find(this auto& self, member_id number) {
        const auto at = self.all_.find(number);
        return at == self.all_.end() ? nullptr : &at->second;
    }
    member* find(std::uint64_t run, std::string_view address) {
        for (auto at = runs_.lower_bound({run, 0}); at != runs_.end() && at->first == run; ++at)
            if (member& each = all_.at(at->second); each.known.address == address) return &each;
        return nullptr;
    }
    /// Calls f(member) for those whose run begins so, until it returns false.
    template <class F>
    void for_each_of(std::uint32_t sender, F&& f) {
        const std::uint64_t first = std::uint64_t{sender} << 32U;
        for (auto at = runs_.lower_bound({first, 0});
             at != runs_.end() && at->first >> 32U == sender;) {
            member& each = all_.at((at++)->second);
            if (!f(each)) return;
        }
    }
    /// Calls f(member) for those of a bucket whose run comes after another, until it returns false.
    template <class F>
    void for_each_in(std::size_t bucket, std::uint64_t after, F&& f) const {
        auto at = runs_.lower_bound({std::uint64_t{bucket} << 59U, 0});
        if (after != 0) at = runs_.upper_bound({after, ~member_id{0}});
        for (; at != runs_.end() && bucket_of(at->first) == bucket; ++at)
            if (!f(all_.at(at->second))) return;
    }
    /// The members at an address.
    containers::column<member*> at(std::string_view address) { return by(addresses_, address); }
    bool is_live_at(std::string_view address) const {
        for (auto at = addresses_.lower_bound(text_key{address, 0});
             at != addresses_.end() && at->first == address; ++at)
            if (all_.at(at->second).live()) return true;
        return false;
    }
    containers::column<member*> called(std::string_view name) { return by(names_, name); }
    template <class F>
    void for_each(F&& f) const {
        for (const auto& [number, each] : all_) f(each);
    }
    template <class F>
    void for_each(F&& f) {
        for (auto& [number, each] : all_) f(each);
    }

    member& add(std::uint64_t run, std::string_view address) {
        const member_id number = ++last_;
        member& made = all_[number];
        made.number = number;
        made.run = run;
        made.known.address = address;
        runs_.insert({run, number});
        addresses_.emplace(address, number);
        return made;
    }
    void rename(member& of, std::string_view name) {
        names_.erase({of.known.name, of.number});
        of.known.name = name;
        names_.emplace(name, of.number);
    }
    /// Into the list of the live, or out of it.
    void enliven(member& of) {
        ++changes_;
        count(of.run, true);
        of.place = live_.size();
        live_.push_back(of.number);
    }
    void retire(member& of) {
        ++changes_;
        count(of.run, false);
        all_.at(live_.back()).place = of.place;
        std::swap(live_[of.place], live_.back());
        live_.pop_back();
        of.place = member::none;
    }
    /// Counts a run in the sums that is not in the roster: the own one.
    void count(std::uint64_t run, bool in) {
        const auto part = static_cast<std::uint32_t>(wire::mix(run));
        sums_[bucket_of(run)] += in ? part : ~part + 1;
    }
    /// Precondition: it is not live.
    void erase(const member& of) {
        const member_id number = of.number;
        runs_.erase({of.run, number});
        addresses_.erase({of.known.address, number});
        names_.erase({of.known.name, number});
        all_.erase(number);
    }

private:
    using text_key = std::pair<std::string_view, member_id>;
    struct by_text {
        using is_transparent = void;
        static text_key key(const std::pair<std::string, member_id>& of) { return of; }
        static text_key key(const text_key& of) { return of; }
        bool operator()(const auto& a, const auto& b) const { return key(a) < key(b); }
    };
    using texts = std::set<std::pair<std::string, member_id>, by_text>;

    containers::column<member*> by(const texts& index, std::string_view text) {
        containers::column<member*> found;
        for (auto at = index.lower_bound(text_key{text, 0}); at != index.end() && at->first == text;
             ++at)
            found.push_back(&all_.at(at->second));
        return found;
    }

    containers::tree_map<member_id, member> all_;
    containers::tree_set<std::pair<std::uint64_t, member_id>> runs_;
    texts addresses_;
    texts names_;
    std::vector<member_id> live_;
    bucket_sums sums_{};
    std::uint64_t changes_ = 0;
    member_id last_ = nobody;
};

} // namespace joinery::gossip::detail
