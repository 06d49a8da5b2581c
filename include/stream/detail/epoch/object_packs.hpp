// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/hex.hpp"
#include "../../../wire/hash.hpp"
#include "../../../wire/reader.hpp"
#include "../../../wire/writer.hpp"
#include "own_limits.hpp"

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// Where an object is that was written together with others.
struct packed_object {
    std::string pack; ///< the name of the file
    std::uint64_t at = 0;
    std::uint64_t size = 0;
    wire::digest content;
};

/// The bytes of a pack: its table, the objects, and the table once more, since nothing can be read
/// without one. A table is its digest, its length, and name, length and digest of each object.
class pack_writer {
public:
    static constexpr std::size_t seal_bytes = 16 + 8;
    static constexpr std::size_t row_bytes = 16 + 8 + 16;

    void add(const wire::digest& name, std::span<const std::byte> bytes) {
        name.write(table_);
        table_.fixed64(bytes.size());
        wire::content_digest(bytes).write(table_);
        objects_.raw(bytes);
    }
    bool empty() const { return table_.size() == 0; }
    std::size_t size() const { return objects_.size(); }

    std::vector<std::byte> take() {
        const auto table = table_.take();
        wire::writer seal;
        wire::content_digest(table).write(seal);
        seal.fixed64(table.size());
        wire::writer all;
        all.reserve(2 * (table.size() + seal_bytes) + objects_.size());
        all.raw(seal.bytes());
        all.raw(table);
        all.raw(objects_.bytes());
        all.raw(table);
        all.raw(seal.bytes());
        objects_.clear();
        return all.take();
    }

private:
    wire::writer table_;
    wire::writer objects_;
};

/// The objects in all packs of a store.
///
/// State      where each object is; how many of each pack are still wanted.
/// Invariant  of two objects with one name the one in the later pack counts.
class object_packs {
public:
    bool knows(const std::string& pack) const { return packs_.contains(pack); }
    std::set<std::string> names() const {
        std::set<std::string> all;
        for (const auto& [name, pack] : packs_) all.insert(name);
        return all;
    }
    /// A name that sorts behind those of all that are known. Other stores of this process may write
    /// at the same time, so it has the digest, too.
    std::string next_name(const wire::digest& content) const {
        const unsigned long long next =
            packs_.empty() ? 1 : std::strtoull(packs_.rbegin()->first.c_str(), nullptr, 16) + 1;
        return containers::to_hex(next) + '-' + containers::to_hex(content.hi) +
               containers::to_hex(content.lo);
    }

    /// Takes a pack whose table this is; a damaged one has no objects.
    void add(const std::string& pack, std::span<const std::byte> table) {
        contents& its = packs_[pack];
        std::uint64_t at = pack_writer::seal_bytes + table.size();
        wire::reader r(table, limits_for(table));
        while (r.ok() && r.left() >= pack_writer::row_bytes) {
            wire::digest name;
            name.read(r);
            packed_object next{pack, at, r.fixed64(), {}};
            next.content.read(r);
            at += next.size;
            its.bytes += next.size;
            const auto known = objects_.find(name);
            if (known != objects_.end() && known->second.pack > pack) continue;
            erase(name);
            its.wanted += next.size;
            ++its.count;
            objects_.emplace(name, std::move(next));
        }
    }
    /// The pack is gone.
    void drop(const std::string& pack) {
        std::erase_if(objects_, [&](const auto& each) { return each.second.pack == pack; });
        packs_.erase(pack);
    }
    void erase(const wire::digest& name) {
        const auto at = objects_.find(name);
        if (at == objects_.end()) return;
        contents& its = packs_.at(at->second.pack);
        its.wanted -= at->second.size;
        --its.count;
        objects_.erase(at);
    }

    const packed_object* find(const wire::digest& name) const {
        const auto at = objects_.find(name);
        return at == objects_.end() ? nullptr : &at->second;
    }
    const std::map<wire::digest, packed_object>& objects() const { return objects_; }

    /// Packs of which nothing is wanted, or less than half. One whose table was damaged is neither.
    std::set<std::string> useless() const {
        return select([](const contents& its) { return its.bytes != 0 && its.count == 0; });
    }
    std::set<std::string> sparse() const {
        return select([](const contents& its) { return 2 * its.wanted < its.bytes; });
    }

private:
    struct contents {
        std::uint64_t bytes = 0;
        std::uint64_t wanted = 0;
        std::size_t count = 0; ///< of those that are wanted
    };
    template <class F>
    std::set<std::string> select(F wanted) const {
        std::set<std::string> found;
        for (const auto& [name, its] : packs_)
            if (wanted(its)) found.insert(name);
        return found;
    }

    std::map<std::string, contents> packs_;
    std::map<wire::digest, packed_object> objects_;
};

} // namespace joinery::stream::detail
