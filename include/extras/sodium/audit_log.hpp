// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../wire/codec.hpp"
#include "../guarded.hpp"

// Needs libsodium: <sodium.h>, and -lsodium.
#include <sodium.h>

#include <mutex>
#include <tuple>

namespace joinery::extras {

struct audit_options {
    std::string prefix = "audit/"; ///< of the log's keys
    std::string secret = {};       ///< none, or 16 to 64 bytes without which no digest can be made
};
/// One call, and the decision on it.
struct audit_entry {
    using time_point = std::chrono::sys_time<std::chrono::microseconds>;
    time_point time = {}; ///< by the writer's clock
    std::string principal = {};
    bool is_allowed = false;
    extras::accesses accesses = {};
};
struct audit_query {
    std::optional<std::string> key = {};
    audit_entry::time_point from = audit_entry::time_point::min();
    audit_entry::time_point until = audit_entry::time_point::max(); ///< exclusive
    std::string anchor = {}; ///< an earlier head, which the log must still have
};
struct audit_result : storage::status {
    std::string head = {}; ///< the last entry's number and digest: keep it elsewhere, as an anchor
    std::vector<audit_entry> entries = {};
};

/// An append-only log in a store, for any number of threads and processes.
///
/// Invariant  an entry begins with the head that it replaces: the number and BLAKE2b digest of the
///            entry before. One batch writes the entry and the new head.
/// Cost       a read and a durable write for an entry, one entry at a time.
class audit_log {
public:
    /// `store` must outlive this object.
    explicit audit_log(storage::key_value& store, audit_options options = {})
        : store_(store), options_(std::move(options)) {
        if (store.capabilities().max_batch < 2 || !store.capabilities().keeps_acknowledged)
            throw storage::store_error(
                storage::store_error::cause::unsupported,
                "audit_log: needs batches, and a store that loses no writes");
        if (const auto size = options_.secret.size(); size != 0 && (size < 16 || size > 64))
            throw std::invalid_argument("audit_log: a secret has 16 to 64 bytes");
        if (::sodium_init() < 0) throw std::runtime_error("audit_log: libsodium cannot start");
    }

    /// Appends an entry; give `std::ref(log)` to extras::guarded. Throws store_error.
    storage::status operator()(const std::string& principal, const accesses& what, bool is_allowed,
                               std::chrono::milliseconds timeout = storage::default_timeout) {
        const detail::call_deadline end(timeout);
        // By the wall clock, since ThreadSanitizer does not see a lock that waits by another.
        const std::unique_lock lock(mutex_, std::chrono::system_clock::now() + end.left());
        for (storage::expectation tried; lock && end.left().count() > 0;) {
            storage::get_result head = store_.get(head_key(), {end.left()});
            if (!head.ok()) return head;
            const std::string last = head.value.value_or("0:");
            const std::uint64_t number = number_of(last) + 1;
            if (tried == head.version) damaged("has entries beyond its head", number);
            tried = head.version;
            if (number > 1 && last != written_) { // a wrong secret would spoil the log for ever
                storage::get_result before = store_.get(entry_key(number - 1), {end.left()});
                if (!before.ok()) return before;
                if (head_of(number - 1, before.value.value_or("")) != last)
                    damaged(changed, number - 1);
            }
            const auto now = std::chrono::system_clock::now().time_since_epoch();
            const auto bytes = wire::encode_nested(
                stored{last, now / std::chrono::microseconds(1), principal, is_allowed, what});
            const std::string entry(reinterpret_cast<const char*>(bytes.data()), bytes.size());
            written_ = head_of(number, entry);
            auto made = store_.apply(
                {{entry_key(number), entry, storage::absent}, {head_key(), written_, tried}},
                end.left());
            if (made.outcome != storage::outcome::conflict) return made;
        }
        return {storage::outcome::unavailable, "audit_log: timeout"};
    }

    /// Verifies the whole log, and returns the entries that match, oldest first. Throws store_error
    /// with the cause `corrupt` if it has been changed. Each read has the default timeout.
    audit_result search(const audit_query& query = {}) {
        if (!query.anchor.empty() && !is_head(query.anchor))
            throw std::invalid_argument("audit_log: an anchor is a number, : and 64 hex digits");
        const storage::get_result head = store_.get(head_key());
        if (!head.ok()) return {head};
        const std::uint64_t count = number_of(head.value.value_or("0:"));
        audit_result found{{storage::outcome::ok}, "0:"};
        bool is_anchored = query.anchor.empty() || query.anchor == found.head;
        for (std::uint64_t number = 1; number <= count;) {
            std::vector<std::string> keys;
            while (keys.size() < 64 && number + keys.size() <= count)
                keys.push_back(entry_key(number + keys.size()));
            for (const storage::get_result& each : store_.get_each(keys)) {
                if (!each.ok()) return {each};
                audit_entry entry = decode(number, each.value, found.head);
                if (matches(entry, query)) found.entries.push_back(std::move(entry));
                found.head = head_of(number++, *each.value);
                is_anchored = is_anchored || found.head == query.anchor;
            }
        }
        if (found.head != head.value.value_or("0:")) damaged(changed, count);
        if (!is_anchored) damaged("is cut off or rewritten: it ends without the anchor", count);
        const storage::get_result next = store_.get(entry_key(count + 1));
        if (!next.ok()) return {next};
        const storage::get_result later = store_.get(head_key()); // a writer moves both
        if (!later.ok()) return {later};
        if (next.value && later.version == head.version) damaged("goes on beyond its head", count);
        return found;
    }
    /// The same without entries.
    audit_result verify(std::string anchor = {}) {
        return search({.until = audit_entry::time_point::min(), .anchor = std::move(anchor)});
    }

private:
    static constexpr const char* changed = "has been changed, or has another secret";
    using stored = std::tuple<std::string, std::int64_t, std::string, bool, accesses>;

    std::string head_key() const { return options_.prefix + "head"; }
    std::string entry_key(std::uint64_t number) const {
        return options_.prefix + "entry/" + std::to_string(number);
    }
    std::string head_of(std::uint64_t number, const std::string& entry) const {
        const auto in = [](auto& text) {
            return reinterpret_cast<const unsigned char*>(text.data());
        };
        unsigned char digest[32];
        char hex[2 * sizeof digest + 1];
        ::crypto_generichash(digest, sizeof digest, in(entry), entry.size(), in(options_.secret),
                             options_.secret.size());
        return std::to_string(number) + ":" +
               ::sodium_bin2hex(hex, sizeof hex, digest, sizeof digest);
    }
    static bool is_head(const std::string& text) {
        const std::size_t digits = text.find_first_not_of("0123456789");
        return text == "0:" || (digits >= 1 && digits <= 18 && text[0] != '0' &&
                                text[digits] == ':' && text.size() == digits + 65);
    }
    static std::uint64_t number_of(const std::string& head) {
        if (!is_head(head)) damaged("has a head that cannot be read", 0);
        return std::stoull(head);
    }
    static audit_entry decode(std::uint64_t number, const std::optional<std::string>& bytes,
                              const std::string& head) {
        stored read;
        if (!bytes || !wire::decode_nested(std::as_bytes(std::span(*bytes)), read))
            damaged("has a missing or unreadable entry", number);
        auto& [previous, time, principal, is_allowed, what] = read;
        if (previous != head) damaged(changed, number);
        return {audit_entry::time_point(std::chrono::microseconds(time)), std::move(principal),
                is_allowed, std::move(what)};
    }
    static bool matches(const audit_entry& entry, const audit_query& query) {
        const auto has_key = [&](const auto& each) { return each.second == query.key; };
        return entry.time >= query.from && entry.time < query.until &&
               (!query.key || std::ranges::any_of(entry.accesses, has_key));
    }
    [[noreturn]] static void damaged(const std::string& how, std::uint64_t number) {
        throw storage::store_error(storage::store_error::cause::corrupt,
                                   "audit_log: the log " + how + " (entry " +
                                       std::to_string(number) + ")");
    }

    storage::key_value& store_;
    audit_options options_;
    std::timed_mutex mutex_; ///< threads take turns, since only one of them can win
    std::string written_;    ///< the last head that this object has made
};

} // namespace joinery::extras
