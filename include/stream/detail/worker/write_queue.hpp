// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/hex.hpp"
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

inline constexpr std::string_view checkpoint_prefix = "cut-";

/// The name of a checkpoint's record.
inline std::string record_of(const wire::digest& root) {
    return std::string(checkpoint_prefix) + containers::to_hex(root.hi) +
           containers::to_hex(root.lo);
}

/// The digest in the name of a checkpoint's record; nothing for any other record.
inline std::optional<wire::digest> root_in(std::string_view name) {
    if (name.size() != checkpoint_prefix.size() + 32 || !name.starts_with(checkpoint_prefix))
        return std::nullopt;
    wire::digest root;
    for (std::size_t i = 0; i < 32; ++i) {
        const char c = name[checkpoint_prefix.size() + i];
        const bool letter = c >= 'a' && c <= 'f';
        if (!letter && (c < '0' || c > '9')) return std::nullopt;
        std::uint64_t& half = i < 16 ? root.hi : root.lo;
        half = (half << 4U) | static_cast<std::uint64_t>(letter ? c - 'a' + 10 : c - '0');
    }
    return root;
}

/// The pending writes and erasures of a worker's disk.
///
/// State      the queued and in-flight operations; whether the last one failed.
/// Invariant  a record has at most one operation in flight; a failed one is retried after a second.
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

    /// The next operation. bytes_of(name) returns a record's bytes, or nullopt if it is obsolete.
    template <class BytesOf>
    std::optional<gossip::store_request> poll(BytesOf bytes_of) {
        if (is_backing_off()) return std::nullopt;
        // Erase first, to make room on a full disk.
        for (std::set<std::string>* list : {&erase_, &write_}) {
            for (auto at = list->begin(); at != list->end();) {
                const bool is_write = list == &write_;
                if (busy_.contains(*at) || (is_write && bytes_ >= max_bytes && root_in(*at))) {
                    ++at;
                    continue;
                }
                gossip::store_request next;
                next.name = *at;
                at = list->erase(at);
                if (is_write) {
                    std::optional<bytes> found = bytes_of(next.name);
                    if (!found) continue;
                    next.bytes = std::move(*found);
                } else {
                    next.what = gossip::store_request::kind::erase;
                }
                next.id = ++last_id_;
                busy_.insert(next.name);
                in_flight_[next.id] = {next.name, is_write, now_, next.bytes.size()};
                bytes_ += next.bytes.size();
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
        return done->is_write ? std::optional(done->name) : std::nullopt;
    }
    void failed(std::uint64_t id) {
        const auto done = take(id);
        if (!done) return;
        full_ = true;
        retry_at_ = now_ + std::chrono::seconds(1);
        const auto& [name, is_write, since, size] = *done;
        if (is_write && !erase_.contains(name)) write_.insert(name);
        if (!is_write && !write_.contains(name)) erase_.insert(name);
    }

    void tick(time_point now) { now_ = now; }
    /// Whether the last write failed.
    bool full() const { return full_; }
    /// Whether the retry of a failed operation is not due yet.
    bool is_backing_off() const { return full_ && now_ < retry_at_; }
    /// Whether an operation has been in flight for longer than `timeout`.
    bool slow(gossip::duration timeout) const {
        return !in_flight_.empty() && now_ >= in_flight_.begin()->second.since + timeout;
    }

private:
    /// A write holds a copy of its checkpoint, so further ones wait while so much is in flight.
    static constexpr std::size_t max_bytes = std::size_t{4} << 20U;

    struct operation {
        std::string name;
        bool is_write = false;
        time_point since;
        std::size_t size = 0;
    };

    std::optional<operation> take(std::uint64_t id) {
        const auto at = in_flight_.find(id);
        if (at == in_flight_.end()) return std::nullopt;
        auto done = std::move(at->second);
        in_flight_.erase(at);
        busy_.erase(done.name);
        bytes_ -= done.size;
        return done;
    }

    std::set<std::string> write_;
    std::set<std::string> erase_;
    std::set<std::string> busy_;
    std::map<std::uint64_t, operation> in_flight_;
    std::size_t bytes_ = 0; ///< in flight
    std::uint64_t last_id_ = 0;
    time_point now_{};
    time_point retry_at_{};
    bool full_ = false;
};
using write_queue = basic_write_queue<>;

} // namespace joinery::stream::detail
