// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/backoff.hpp"
#include "../storage/detail/shared/crdt_record.hpp"
#include "detail/stores/idle_writers.hpp"
#include "retry.hpp"

#include <exception>
#include <memory>
#include <string_view>
#include <type_traits>
#include <unistd.h>

namespace joinery::extras {

struct records_options {
    std::chrono::milliseconds timeout = storage::default_timeout; ///< of a call, with its retries
    std::size_t remembered_keys = 100'000; ///< beyond that, each new key evicts the ids of one
    wire::limits limits = {};
    /// Promises that these records are never merged with a copy, as by storage::sync. All handles
    /// then share one replica id, and an update's function runs again after a conflict.
    bool only_store = false;
    bool fixed_deadline = false; ///< otherwise an update's timeout restarts after a large read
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
///            With `only_store`, a change is stored only over the version that it was made from.
template <class T>
class records {
public:
    /// `db` must outlive this object. Copies draw on one pool of replica ids.
    records(storage::key_value& db, std::string prefix, records_options options = {})
        : db_(db),
          prefix_(std::move(prefix)),
          options_(options),
          idle_(std::make_shared<detail::idle_writers>(options.remembered_keys)) {
        crdt::detail::require_empty_start<T>();
    }
    records(const records&) = default;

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
    /// if it returns one. With `only_store`, each attempt calls it. Throws records_error.
    /// An f that takes the value by value and returns no delta of it does not compile.
    template <class F>
    void update(const std::string& key, F f) {
        require_effect<T, F>();
        const auto made =
            update_each({&key, 1}, [&](auto&, T& all, auto id) { return f(all, id); });
        if (!made[0].ok()) throw records_error(made[0]);
    }
    template <class Field, class F>
    void update(const std::string& key, Field T::* field, F f) {
        require_effect<Field, F>();
        update(key, [&](T& all, crdt::replica_id id) { run(all.*field, f, all.*field, id); });
    }
    /// The same with f(key, T&, replica_id), in one read and one write for all keys. Each key has
    /// its own result. If it throws, some may have applied.
    template <class F>
    [[nodiscard]] std::vector<storage::status> update_each(std::span<const std::string> keys, F f) {
        require_effect<T, F, const std::string&>();
        detail::call_deadline end(options_.timeout);
        const auto left = [&] { return end.left(); };
        const auto names = prefixed(keys);
        std::vector<storage::status> results(keys.size());
        std::vector<progress> calls(keys.size());
        // Before the read, which would lack the last update of an id that became idle after it.
        if (!options_.only_store)
            for (std::size_t i = 0; i < keys.size(); ++i) calls[i].by = idle_->take(names[i]);
        bool is_first_round = true;
        std::size_t bytes_read = 0;
        const auto next = [&](std::size_t i,
                              const storage::get_result& seen) -> std::optional<storage::write> {
            // A large read may outlast the timeout, and the write needs time too.
            const bool may_restart = is_first_round && !options_.fixed_deadline;
            if (may_restart && seen.value && (bytes_read += seen.value->size()) >= 32U << 10U)
                end = detail::call_deadline(options_.timeout);
            record found = record::decode(names[i], seen.value, options_.limits);
            const auto changed = [&](crdt::replica_id id) {
                T state = found.state;
                run(state, f, keys[i], state, crdt::replica_id(id));
                return state;
            };
            progress& call = calls[i];
            call.is_in_doubt = results[i].outcome == storage::outcome::unknown;
            const bool must_write = options_.only_store ? apply_shared(call, found, changed)
                                                        : apply_own(call, found, changed);
            if (call.failure) return {};
            if (must_write)
                return storage::write{names[i], found.encode(names[i], options_.limits),
                                      seen.version};
            // What was read may not be durable yet.
            return storage::write{
                .key = names[i], .expect = seen.version, .action = storage::action::check};
        };
        const auto finish = [&] {
            for (std::size_t i = 0; i < keys.size(); ++i) {
                const progress& call = calls[i];
                if (call.failure) results[i] = *call.failure;
                if (call.by && (results[i].ok() || !call.delta))
                    idle_->give_back(names[i], *call.by);
            }
        };
        try {
            containers::backoff<std::chrono::microseconds> delays(ms(1), ms(64));
            while (!storage::update_round(db_, names, results, left, next).ok()) {
                is_first_round = false;
                if (!back_off(detail::jitter(delays.next()), end)) break;
            }
        } catch (...) {
            if (keys.size() != 1 || results[0].outcome != storage::outcome::unknown) {
                finish();
                throw;
            }
            results[0].reason = exception_text(); // to throw would say that nothing was written
        }
        finish();
        return results;
    }

private:
    using ms = std::chrono::milliseconds;
    using record = storage::crdt_record<T>;
    using receipt = storage::detail::receipt;
    using writer = detail::idle_writers::writer;

    /// What the update of one key carries from attempt to attempt.
    struct progress {
        bool is_in_doubt = false; ///< a write got no reply
        std::optional<storage::status> failure;
        std::vector<receipt> sent; ///< with `only_store`: the writes that may have applied
        std::optional<writer> by;  ///< this and the rest: without it
        std::optional<T> delta;
        receipt first_read;

        bool give_up(const char* reason) {
            failure = storage::status{
                is_in_doubt ? storage::outcome::unknown : storage::outcome::conflict, reason};
            return false;
        }
    };

    /// Runs the function on `found`, unless an earlier attempt has applied. True: write `found`.
    template <class Changed>
    static bool apply_shared(progress& call, record& found, const Changed& changed) {
        if (!call.is_in_doubt) call.sent.clear();
        for (const receipt& each : call.sent)
            if (each.is_in(found.updates)) return false;
        for (const receipt& each : call.sent)
            if (each.has_expired(found.updates))
                return call.give_up("a write got no reply, and its receipt has expired");
        if (!crdt::merge(found.state, changed(storage::detail::shared_id()))) return false;
        call.sent.push_back(receipt::append(found.updates, detail::new_version().token));
        return true;
    }
    /// Merges the delta of the first attempt into `found`. True: write `found`.
    template <class Changed>
    bool apply_own(progress& call, record& found, const Changed& changed) const {
        std::optional<writer>& by = call.by;
        if (!call.delta) {
            const std::pair era(::getpid(), db_.failovers());
            if (!by || by->era != era || found.updates.slot(by->id) != by->updates)
                by = writer{.id = {detail::new_version().token}, .era = era};
            call.first_read = receipt::latest(found.updates);
            call.delta.emplace(); // the id counts as used even if the function throws
            call.delta = crdt::difference(changed(by->id), found.state);
            if (!crdt::is_bottom(*call.delta)) ++by->updates;
        }
        if (crdt::is_bottom(*call.delta)) return false;
        if (!call.first_read.is_in(found.updates) &&
            storage::detail::mentions_shared_id(*call.delta))
            return call.give_up("the update depends on only_store writes that may have been lost");
        crdt::merge(found.state, *call.delta);
        // A record that has lost earlier updates stays behind, which ends the id.
        if (found.updates.slot(by->id) + 1 == by->updates) found.updates.increment(by->id);
        return true;
    }

    /// f(key..., state, id) takes the state by value, whichever way it takes the key.
    template <class State, class F, class Result, class... Key>
    static constexpr bool takes_copy() {
        using crdt::detail::has_leading_parameters;
        using id = crdt::replica_id&;
        return has_leading_parameters<F, Result, id, Key..., State> ||
               has_leading_parameters<F, Result, id, std::decay_t<Key>..., State> ||
               has_leading_parameters<F, Result, id, std::string_view, State> ||
               has_leading_parameters<F, Result, id, const std::string_view&, State>;
    }
    template <class State, class F, class... Key>
    static void require_effect() {
        using result = std::invoke_result_t<F&, Key..., State&, crdt::replica_id&>;
        if constexpr (!std::is_same_v<std::decay_t<result>, State>)
            static_assert(!takes_copy<State, F, result, Key...>(),
                          "the function of an update takes the value by value and returns no delta "
                          "of it, so its changes would be lost: take it by reference");
    }
    template <class State, class F, class... Arguments>
    static void run(State& state, F& f, Arguments&&... arguments) {
        if constexpr (std::is_same_v<std::decay_t<decltype(f(arguments...))>, State>)
            crdt::merge(state, [&] { return f(arguments...); }()); // it may return `state` itself
        else
            f(arguments...);
    }
    static std::string exception_text() {
        if (!std::current_exception()) throw; // the thread is being cancelled
        try {
            throw;
        } catch (const std::exception& thrown) {
            return thrown.what();
        } catch (...) {
            return "a write got no reply, and the retry threw";
        }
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

    storage::key_value& db_;
    std::string prefix_;
    records_options options_;
    std::shared_ptr<detail::idle_writers> idle_;
};

} // namespace joinery::extras
