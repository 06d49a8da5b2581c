// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "disk.hpp"
#include <gossip/random.hpp>
#include <stream/store.hpp>
#include <wire/hash.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::testing {

/// Cuts the power under a store on a simulated disk, again and again, and fails its calls between.
///
/// State      the disk; which objects must be there; the values that each record may have.
/// Invariant  what the store acknowledged, or said that it has, is there after an outage; what is
///            there is whole; a call fails only if the disk failed; erasing needs no room.
/// `open(files)` opens the store over a disk_files, such as a basic_directory_store. A store that
/// loses no page cache because its process is merely killed (testing/store_crash.hpp) fails here if
/// it does not sync.
template <class Open>
    requires stream::store<decltype(std::declval<Open&>()(std::declval<disk_files>()))>
class store_outage {
    using store_type = decltype(std::declval<Open&>()(std::declval<disk_files>()));
    using bytes_type = std::vector<std::byte>;

public:
    store_outage(Open open, std::uint64_t seed, const disk_faults& chances = disk_faults::usual())
        : open_(std::move(open)), chance_(seed), chances_(chances), disk_(seed) {}

    /// Some calls, then an outage, so often. Result: what does not hold then, in words.
    std::set<std::string> run(int outages = 3) {
        for (int i = 0; i < outages && broken_.empty(); ++i) {
            disk_.faults = chances_;
            for (auto processes = chance_.below(4); processes > 0; --processes) {
                use();
                disk_.kill(1);
            }
            use();
            disk_.cut_power();
            disk_.faults = disk_faults();
            attempt([&] { inspect(); });
        }
        return broken_;
    }

    const disk_counts& counts() const { return disk_.counts(); }

private:
    static bytes_type content(std::uint64_t number) {
        gossip::random chance(number);
        bytes_type made(wire::as_size(chance.below(3000)));
        for (auto& each : made) each = static_cast<std::byte>(chance.below(256));
        return made;
    }

    // One process, which stops in the middle of a call or between two.
    void use() {
        disk_.stop_after(1 + chance_.below(300));
        std::optional<store_type> store;
        for (auto calls = 1 + chance_.below(30); calls > 0 && !disk_.is_stopped(); --calls) {
            attempt([&] {
                if (!store) store.emplace(open_(disk_.files()));
                call(*store);
            });
        }
        disk_.stop_after(0);
    }

    template <class F>
    void attempt(F f) {
        const disk_counts before = disk_.counts();
        try {
            f();
        } catch (const stream::store_failure&) {
            if (disk_.counts() == before && !disk_.is_stopped())
                broken_.insert("a call fails though the disk did not");
        }
    }

    void call(store_type& store) {
        switch (chance_.below(6)) {
            case 0:
            case 1: return put(store, chance_.chance(1, 2) ? next_++ : chance_.below(next_ + 1));
            case 2: return save(store, chance_.chance(1, 2) ? "lease" : "newest");
            case 3: return check_object(store, chance_.below(next_ + 1));
            case 4: return check_record(store, chance_.chance(1, 2) ? "lease" : "newest");
            default: return erase(store, chance_.below(next_ + 1));
        }
    }
    void put(store_type& store, std::uint64_t number) {
        const auto bytes = content(number);
        const auto name = wire::content_digest(bytes);
        store.put(name, bytes);
        there_[name] = number;
    }
    void erase(store_type& store, std::uint64_t number) {
        const auto name = wire::content_digest(content(number));
        there_.erase(name);
        const auto errors = disk_.counts().write_errors;
        try {
            store.erase(name);
        } catch (const stream::store_failure&) {
            if (errors == disk_.counts().write_errors && !disk_.is_stopped())
                broken_.insert("erasing needs room");
            throw;
        }
    }
    void save(store_type& store, const std::string& name) {
        const auto bytes = content(next_++);
        auto& may_be = records_[name];
        if (may_be.empty()) may_be.insert(std::nullopt);
        may_be.insert(bytes);
        store.save(name, bytes);
        may_be = {bytes};
    }

    // What the store says that it has, it must keep.
    void check_object(store_type& store, std::uint64_t number) {
        const auto bytes = content(number);
        const auto name = wire::content_digest(bytes);
        const disk_counts before = disk_.counts();
        const auto found = store.get(name);
        if (found && *found != bytes) broken_.insert("an object is torn");
        const bool is_told = disk_.counts() == before && !disk_.is_stopped();
        if (!found && there_.contains(name) && is_told)
            broken_.insert("an acknowledged object is lost");
        if (found) there_[name] = number;
    }
    void check_record(store_type& store, const std::string& name) {
        const auto found = store.load(name);
        auto& may_be = records_[name];
        if (may_be.empty()) may_be.insert(std::nullopt);
        if (!may_be.contains(found))
            broken_.insert(found ? "a record is none of those that it may be"
                                 : "an acknowledged record is lost");
        may_be = {found};
    }

    void inspect() {
        auto store = open_(disk_.files());
        const auto there = there_;
        for (const auto& each : there) check_object(store, each.second);
        for (const auto& name : store.digests())
            if (const auto bytes = store.get(name); bytes && wire::content_digest(*bytes) != name)
                broken_.insert("an object is torn");
        for (const char* name : {"lease", "newest"}) check_record(store, name);
    }

    Open open_;
    gossip::random chance_;
    disk_faults chances_;
    disk disk_;
    std::uint64_t next_ = 0;
    std::map<wire::digest, std::uint64_t> there_;
    std::map<std::string, std::set<std::optional<bytes_type>>> records_;
    std::set<std::string> broken_;
};

} // namespace joinery::testing
