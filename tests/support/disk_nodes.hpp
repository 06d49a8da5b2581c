// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <gossip/random.hpp>
#include <wire/limits.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace joinery::testing::detail {

/// What a power failure did to a file or to the names in a folder.
struct outage_damage {
    std::uint64_t lost = 0;
    std::uint64_t torn = 0;
    std::uint64_t reordered = 0;
};

/// The bytes of a simulated file.
///
/// State      what a process reads, what is on the disk, and how much of it the system believes to
///            be there.
/// Invariant  bytes come and go at the end only. A failed sync is not told twice: later ones write
///            only what came after it, as Linux does.
class disk_file {
public:
    const std::vector<std::byte>& bytes() const { return now_; }
    void append(const std::byte* from, std::size_t size) {
        now_.insert(now_.end(), from, from + size);
    }
    /// After a power failure what was cut off may be back.
    void truncate(std::size_t size) {
        now_.resize((std::min)(size, now_.size()));
        clean_ = (std::min)(clean_, now_.size());
    }

    void sync() {
        stored_.resize(now_.size());
        std::copy(now_.begin() + offset(clean_), now_.end(), stored_.begin() + offset(clean_));
        clean_ = now_.size();
    }
    void fail_to_sync(gossip::random& chance) {
        write_some(chance);
        clean_ = now_.size();
    }
    /// What the system believes to be on the disk is read from there.
    void drop_cached_pages() {
        for (std::size_t at = 0; at < clean_; ++at)
            now_[at] = at < stored_.size() ? stored_[at] : std::byte{0};
    }
    void cut_power(gossip::random& chance, outage_damage& done) {
        const std::size_t before = stored_.size();
        if (clean_ < now_.size()) write_some(chance);
        if (stored_ != now_) ++(stored_.size() == before ? done.lost : done.torn);
        now_ = stored_;
        clean_ = now_.size();
    }
    void flip_bit(gossip::random& chance) {
        const auto at = wire::as_size(chance.below(now_.size()));
        now_[at] ^= static_cast<std::byte>(1U << chance.below(8));
        if (at < stored_.size()) stored_[at] = now_[at];
    }

private:
    static std::ptrdiff_t offset(std::size_t at) { return static_cast<std::ptrdiff_t>(at); }

    // Any sectors of what is not on the disk yet, up to any length; the others are zeros.
    void write_some(gossip::random& chance) {
        constexpr std::size_t sector = 512;
        const std::size_t most = now_.size() - clean_;
        const auto kind = chance.below(3); // nothing, all of the length, part of it
        const std::size_t length =
            kind == 0 ? 0 : (kind == 1 ? most : wire::as_size(chance.below(most + 1)));
        if (length == 0) return;
        stored_.resize((std::max)(stored_.size(), clean_ + length));
        for (std::size_t at = clean_; at < clean_ + length;) {
            const std::size_t end = (std::min)(clean_ + length, (at / sector + 1) * sector);
            if (chance.chance(3, 4))
                std::copy(now_.begin() + offset(at), now_.begin() + offset(end),
                          stored_.begin() + offset(at));
            at = end;
        }
    }

    std::vector<std::byte> now_;
    std::vector<std::byte> stored_;
    std::size_t clean_ = 0;
};

/// The names in a simulated folder, each with the number of a node.
///
/// State      the names that a process sees, those on the disk, and the changes since the last
///            sync.
/// Invariant  after a power failure each name is what it was at the sync or after any later change
///            of it, whatever became of the others.
class disk_folder {
public:
    using node_id = std::uint64_t; // 0: none

    const std::map<std::string, node_id>& names() const { return now_; }
    node_id find(const std::string& name) const {
        const auto at = now_.find(name);
        return at == now_.end() ? 0 : at->second;
    }
    void set(const std::string& name, node_id to) {
        put(now_, name, to);
        changes_.emplace_back(name, to);
    }
    void sync() {
        stored_ = now_;
        changes_.clear();
    }
    void cut_power(gossip::random& chance, outage_damage& done) {
        std::map<std::string, std::vector<std::size_t>> by_name;
        for (std::size_t i = 0; i < changes_.size(); ++i) by_name[changes_[i].first].push_back(i);
        std::size_t first_lost = changes_.size(), last_kept = 0;
        for (const auto& [name, at] : by_name) {
            const auto kept = wire::as_size(chance.below(at.size() + 1));
            if (kept < at.size()) {
                ++done.lost;
                first_lost = (std::min)(first_lost, at[kept]);
            }
            if (kept == 0) continue;
            last_kept = (std::max)(last_kept, at[kept - 1]);
            put(stored_, name, changes_[at[kept - 1]].second);
        }
        done.reordered += first_lost < last_kept ? 1U : 0U;
        now_ = stored_;
        changes_.clear();
    }
    /// f(node) for all that a name leads to, or may lead to after a power failure.
    template <class F>
    void for_each_node(F f) const {
        for (const auto& each : now_) f(each.second);
        for (const auto& each : stored_) f(each.second);
        for (const auto& each : changes_)
            if (each.second != 0) f(each.second);
    }

private:
    static void put(std::map<std::string, node_id>& in, const std::string& name, node_id to) {
        if (to == 0)
            in.erase(name);
        else
            in[name] = to;
    }

    std::map<std::string, node_id> now_;
    std::map<std::string, node_id> stored_;
    std::vector<std::pair<std::string, node_id>> changes_;
};

} // namespace joinery::testing::detail
