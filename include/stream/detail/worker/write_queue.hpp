// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/peer.hpp"
#include "../../../gossip/storage.hpp"
#include "../../../wire/hash.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::stream::detail {

inline constexpr std::string_view cut_prefix = "cut-";

/// The name of a cut's record.
inline std::string record_of(const wire::digest& root) {
    static constexpr std::string_view digits = "0123456789abcdef";
    std::string name(cut_prefix);
    for (const std::uint64_t half : {root.hi, root.lo})
        for (int shift = 60; shift >= 0; shift -= 4)
            name += digits[wire::as_size(half >> static_cast<unsigned>(shift)) & 15U];
    return name;
}

/// The digest in the name of a cut's record; nothing for any other record.
inline std::optional<wire::digest> root_in(std::string_view name) {
    if (name.size() != cut_prefix.size() + 32 || !name.starts_with(cut_prefix)) return std::nullopt;
    wire::digest root;
    for (std::size_t i = 0; i < 32; ++i) {
        const char c = name[cut_prefix.size() + i];
        const bool letter = c >= 'a' && c <= 'f';
        if (!letter && (c < '0' || c > '9')) return std::nullopt;
        std::uint64_t& half = i < 16 ? root.hi : root.lo;
        half = (half << 4U) | static_cast<std::uint64_t>(letter ? c - 'a' + 10 : c - '0');
    }
    return root;
}

/// The pending writes and erasures of a worker's disk.
///
/// State      records to write and to erase, those that are on their way, whether the disk is full.
/// Invariant  a record is on its way at most once; what failed is tried again after a while.
template <class = void> // so that only a program with a worker compiles it
class basic_write_queue {
public:
    using bytes = std::vector<std::byte>;
    using time_point = gossip::time_point;

    void write(const std::string& name) {
        erase_.erase(name);
        write_.insert(name);
    }
    void erase(const std::string& name) {
        write_.erase(name);
        erase_.insert(name);
    }

    /// The next write. bytes_of(name) returns the bytes of a record, or nothing if it is not wanted
    /// any more.
    template <class BytesOf>
    std::optional<gossip::store_request> poll(BytesOf bytes_of) {
        if (refuses()) return std::nullopt;
        // Room first: a full disk is emptied before it is written to.
        for (std::set<std::string>* list : {&erase_, &write_}) {
            for (auto at = list->begin(); at != list->end();) {
                if (busy_.contains(*at)) {
                    ++at;
                    continue;
                }
                gossip::store_request next;
                next.name = *at;
                const bool writes = list == &write_;
                at = list->erase(at);
                if (writes) {
                    std::optional<bytes> found = bytes_of(next.name);
                    if (!found) continue;
                    next.bytes = std::move(*found);
                } else {
                    next.what = gossip::store_request::kind::erase;
                }
                next.id = ++last_id_;
                busy_.insert(next.name);
                under_way_[next.id] = {next.name, writes, now_};
                return next;
            }
        }
        return std::nullopt;
    }

    /// The name of a record that was written, nothing if it was erased or the id is unknown.
    std::optional<std::string> stored(std::uint64_t id) {
        const auto done = take(id);
        if (!done) return std::nullopt;
        full_ = false;
        return done->writes ? std::optional(done->name) : std::nullopt;
    }
    void failed(std::uint64_t id) {
        const auto done = take(id);
        if (!done) return;
        full_ = true;
        retry_ = now_ + std::chrono::seconds(1);
        const auto& [name, writes, since] = *done;
        if (writes && !erase_.contains(name)) write_.insert(name);
        if (!writes && !write_.contains(name)) erase_.insert(name);
    }

    void tick(time_point now) { now_ = now; }
    /// Whether the last write failed.
    bool full() const { return full_; }
    /// Whether there is no use in trying now.
    bool refuses() const { return full_ && now_ < retry_; }
    /// Whether a write has been under way for longer than this.
    bool slow(gossip::duration patience) const {
        return !under_way_.empty() && now_ >= under_way_.begin()->second.since + patience;
    }
    bool idle() const { return write_.empty() && erase_.empty() && under_way_.empty(); }

private:
    struct job {
        std::string name;
        bool writes = false;
        time_point since;
    };

    std::optional<job> take(std::uint64_t id) {
        const auto at = under_way_.find(id);
        if (at == under_way_.end()) return std::nullopt;
        auto done = std::move(at->second);
        under_way_.erase(at);
        busy_.erase(done.name);
        return done;
    }

    std::set<std::string> write_;
    std::set<std::string> erase_;
    std::set<std::string> busy_;
    std::map<std::uint64_t, job> under_way_;
    std::uint64_t last_id_ = 0;
    time_point now_{};
    time_point retry_{};
    bool full_ = false;
};
using write_queue = basic_write_queue<>;

} // namespace joinery::stream::detail
