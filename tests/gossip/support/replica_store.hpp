// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <gossip/random.hpp>
#include <gossip/storage.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace gossip_test {

// A disk for the records of one process. Writes wait until they are synced; a crash lets through
// some of them, in the order of their record, and may tear the next.
class simulated_store {
public:
    struct file {
        std::vector<std::byte> bytes;
        std::uint64_t born = 0;
    };
    using files = std::map<std::string, file, std::less<>>;
    using request = joinery::gossip::store_request;
    using random = joinery::gossip::random;

    files disk;
    std::uint64_t clock_ns = 1; // births are told in steps of 4 ms
    bool full = false;
    bool has_births = true;
    bool invents_logs = false; // one that is missing is there, and empty

    template <class Replica>
    void take(Replica& from) {
        while (auto write = from.poll_store()) waiting_.push_back(std::move(*write));
    }
    std::size_t waiting() const { return waiting_.size(); }

    // Makes at most `most` writes durable, of records in any order, and says so.
    template <class Replica>
    void sync(Replica& of, random& chance, std::size_t most = 1000) {
        for (take(of); most > 0 && !waiting_.empty(); --most) {
            const request next = take_one(chance);
            if (full && next.what != request::kind::erase) {
                if (chance.chance(1, 4))
                    apply(next, next.bytes.size()); // it was written all the same
                of.failed(next.id);
            } else {
                apply(next, next.bytes.size());
                const auto at = disk.find(next.name);
                of.stored(next.id, at == disk.end() ? 0 : at->second.born);
            }
            take(of);
        }
    }

    void crash(random& chance) {
        while (!waiting_.empty() && chance.chance(2, 3)) {
            const request next = take_one(chance);
            if (!full) apply(next, next.bytes.size());
        }
        if (!waiting_.empty() && !full && chance.chance(1, 2)) {
            const request next = take_one(chance);
            if (next.what == request::kind::append) {
                apply(next, chance.below(next.bytes.size() + 1));
                if (chance.chance(1, 3)) // what lies behind the torn part
                    disk[next.name].bytes.resize(disk[next.name].bytes.size() + chance.below(40));
            }
        }
        waiting_.clear();
    }

    std::vector<joinery::gossip::stored_record> records() const {
        std::vector<joinery::gossip::stored_record> all;
        for (const auto& [name, each] : disk)
            all.push_back({name, each.bytes, has_births ? each.born : 0, true});
        if (invents_logs && lost_.size() == 1 && !disk.contains(lost_.begin()->first))
            all.push_back({lost_.begin()->first, {}, lost_.begin()->second.born, true});
        return all;
    }

    // Loses the files whose name begins so; false if there is none.
    bool lose(std::string_view name) {
        lost_.clear();
        for (auto at = disk.begin(); at != disk.end();)
            if (at->first.starts_with(name))
                lost_.insert(disk.extract(at++));
            else
                ++at;
        return !lost_.empty();
    }

    // Puts files back as a copy of them does: born now.
    void restore(const files& copy, std::string_view only = {}) {
        if (only.empty()) disk.clear();
        for (const auto& [name, each] : copy)
            if (name.starts_with(only)) disk[name] = {each.bytes, born_now()};
    }
    void restore(const std::vector<joinery::gossip::stored_record>& backup) {
        disk.clear();
        for (const auto& each : backup) disk[each.name] = {each.bytes, born_now()};
    }

private:
    std::uint64_t born_now() const { return clock_ns / 4'000'000 * 4'000'000 + 4'000'000; }

    request take_one(random& chance) {
        std::size_t at = chance.below(waiting_.size());
        for (std::size_t before = 0; before < at; ++before)
            if (waiting_[before].name == waiting_[at].name) at = before;
        request next = std::move(waiting_[at]);
        waiting_.erase(waiting_.begin() + static_cast<std::ptrdiff_t>(at));
        return next;
    }

    void apply(const request& write, std::size_t bytes) {
        if (write.what == request::kind::erase) {
            disk.erase(write.name);
            return;
        }
        const auto at = disk.find(write.name);
        if (write.what == request::kind::replace || at == disk.end())
            disk[write.name] = {{}, born_now()};
        auto& into = disk[write.name].bytes;
        into.insert(into.end(), write.bytes.begin(),
                    write.bytes.begin() + static_cast<std::ptrdiff_t>(bytes));
    }

    std::deque<request> waiting_;
    files lost_;
};

} // namespace gossip_test
