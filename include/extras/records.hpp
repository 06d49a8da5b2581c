// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/backoff.hpp"
#include "../storage/crdt_record.hpp"
#include "retry.hpp"

#include <unistd.h>
#include <unordered_map>

namespace joinery::extras {

struct records_options {
    std::chrono::milliseconds timeout = storage::default_timeout; ///< of a call, with its retries
    std::size_t remembered_keys = 100'000; ///< beyond that, all keys get new replica ids
    wire::limits limits = {};
};

/// A call has given up. Only with `unknown` may the update have applied, or still apply.
struct records_error : std::runtime_error {
    explicit records_error(const storage::status& last)
        : std::runtime_error("records: gave up: " + last.reason), outcome(last.outcome) {}
    storage::outcome outcome;
};

/// CRDTs under the keys `prefix + key` of a store, for any number of handles. A handle makes one
/// call at a time. Calls throw storage::store_error for a value that is no record of T.
///
/// Invariant  an id is used again only if the record has all updates that were ever made under it.
template <class T>
class records {
public:
    /// `db` must outlive this object. A copy has replica ids of its own.
    records(storage::key_value& db, std::string prefix, records_options options = {})
        : db_(db), prefix_(std::move(prefix)), options_(options) {}
    records(const records& other) : records(other.db_, other.prefix_, other.options_) {}

    /// T{} if the key is absent. Throws records_error.
    T read(const std::string& key) const { return std::move(read_each({&key, 1}).front()); }
    std::vector<T> read_each(std::span<const std::string> keys) const {
        const auto names = prefixed(keys);
        retry patient(db_, {.attempts = 1'000'000});
        std::vector<T> all;
        for (const auto& seen : patient.get_each(names, {options_.timeout})) {
            if (!seen.ok()) throw records_error(seen);
            all.push_back(record::decode(names[all.size()], seen.value, options_.limits).state);
        }
        return all;
    }

    /// Calls f(T&, replica_id) once, and merges into the record what it has changed, and the delta
    /// if it returns one. Throws records_error.
    template <class F>
    void update(const std::string& key, F f) {
        const auto made =
            update_each({&key, 1}, [&](auto&, T& all, auto id) { return f(all, id); });
        if (!made[0].ok()) throw records_error(made[0]);
    }
    template <class Field, class F>
    void update(const std::string& key, Field T::*field, F f) {
        update(key, [&](T& all, crdt::replica_id id) { run(all.*field, f, all.*field, id); });
    }
    /// The same with f(key, T&, replica_id), in one read and one write for all keys. Each key has
    /// its own result. If it throws, some may have applied.
    template <class F>
    [[nodiscard]] std::vector<storage::status> update_each(std::span<const std::string> keys, F f) {
        const detail::call_deadline end(options_.timeout);
        const auto left = [&] { return end.left(); };
        const auto names = prefixed(keys);
        std::vector<storage::status> results(keys.size());
        std::vector<writer> by(keys.size());
        std::vector<std::optional<T>> deltas(keys.size());
        const auto next = [&](std::size_t i, const storage::get_result& seen) -> storage::write {
            record found = record::decode(names[i], seen.value, options_.limits);
            if (!deltas[i]) {
                by[i] = take_writer(names[i], found);
                T changed = found.state;
                run(changed, f, keys[i], changed, crdt::replica_id(by[i].id));
                deltas[i] = crdt::difference(changed, found.state);
                if (*deltas[i] != T{}) ++by[i].updates;
            }
            if (*deltas[i] == T{}) // what was read may not be durable yet
                return {.key = names[i], .expect = seen.version, .action = storage::action::check};
            crdt::merge(found.state, *deltas[i]);
            // A record that has lost earlier updates stays behind, which ends the id.
            if (found.updates.slot(by[i].id) + 1 == by[i].updates)
                found.updates.increment(by[i].id);
            return {names[i], found.encode(names[i], options_.limits), seen.version};
        };
        try {
            containers::backoff<std::chrono::microseconds> delays(ms(1), ms(64));
            while (!storage::update_round(db_, names, results, left, next).ok())
                if (!back_off(detail::jitter(delays.next()), end)) break;
        } catch (const storage::store_error& refused) { // it would say that nothing was written
            if (keys.size() != 1 || results[0].outcome != storage::outcome::unknown) throw;
            results[0].reason = refused.what();
        }
        for (std::size_t i = 0; i < keys.size(); ++i) {
            if (writers_.size() > options_.remembered_keys) writers_.clear();
            if (results[i].ok()) writers_[std::hash<std::string>()(names[i])] = by[i];
        }
        return results;
    }

private:
    using ms = std::chrono::milliseconds;
    using record = storage::crdt_record<T>;
    struct writer {
        crdt::replica_id id = {};
        std::uint64_t updates = 0;
    };

    template <class State, class F, class... Arguments>
    static void run(State& state, F& f, Arguments&&... arguments) {
        if constexpr (std::is_same_v<std::decay_t<decltype(f(arguments...))>, State>)
            crdt::merge(state, [&] { return f(arguments...); }()); // it may return `state` itself
        else
            f(arguments...);
    }
    /// False if the next write would have next to no time, and so end as `unknown`.
    static bool back_off(std::chrono::microseconds pause, const detail::call_deadline& end) {
        if (pause + ms(10) > end.left()) return false;
        std::this_thread::sleep_for(pause);
        return true;
    }
    std::vector<std::string> prefixed(std::span<const std::string> keys) const {
        std::vector<std::string> names;
        for (const std::string& key : keys) names.push_back(prefix_ + key);
        return names;
    }
    /// Takes the key's id out of writers_. Only an acknowledged update puts it back.
    writer take_writer(const std::string& name, const record& found) {
        const std::pair now(::getpid(), db_.failovers());
        if (std::exchange(era_, now) != now) writers_.clear();
        const auto node = writers_.extract(std::hash<std::string>()(name));
        if (node && found.updates.slot(node.mapped().id) == node.mapped().updates)
            return node.mapped();
        return {.id = {detail::new_version().token}};
    }

    storage::key_value& db_;
    std::string prefix_;
    records_options options_;
    std::unordered_map<std::size_t, writer> writers_; ///< by hash: a collision only costs an id
    std::pair<::pid_t, std::uint64_t> era_;           ///< the process and the store's failovers
};

} // namespace joinery::extras
