// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/hex.hpp"
#include "detail/manifest.hpp"
#include "key_value.hpp"
#include "records.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::storage {

/// A storage::backend in the keys of any store that begin with `prefix`.
///
/// State      parts, whose keys carry a generation and are written once; a manifest naming them.
/// Invariant  a write counts once a compare-and-set has put it into the manifest. Each start raises
///            the generation there, so an earlier process can never do that again. A part is erased
///            only if no manifest can name it any more, so late puts and erases do no harm.
/// Cost       the manifest is written with every 32 parts: in their batch, or else after them.
///            Small appends are joined, so the number of parts follows the bytes.
/// Calls throw store_unavailable, store_fenced, store_failure, and what the store throws.
class key_value_backend {
public:
    key_value_backend(std::shared_ptr<key_value> store, const std::string& prefix,
                      std::chrono::milliseconds timeout = std::chrono::seconds(10))
        : store_(std::move(store)),
          can_(store_->capabilities()),
          timeout_(timeout),
          manifest_key_(prefix + "manifest"),
          parts_(prefix + "parts/") {
        if (!can_.keeps_acknowledged)
            throw store_failure(
                "a store that can lose acknowledged writes, as Redis can, cannot be a backend");
    }

    std::vector<stored_record> read_all() {
        doubtful_.clear(); // if an earlier call has thrown, the manifest may name these parts
        first_open_run_ = 0;
        raise_generation();
        auto found = list_parts();
        std::vector<stored_record> all;
        for (const auto& [name, record] : manifest_.records) {
            stored_record& made = all.emplace_back(stored_record{name, {}});
            for (const std::string& key : keys_of(record)) {
                const auto part = found.extract(key);
                if (!part) continue;
                const auto bytes = std::as_bytes(std::span(part.mapped()));
                made.bytes.insert(made.bytes.end(), bytes.begin(), bytes.end());
            }
            if (made.bytes.size() != record.size) made = {name, {}, 0, false};
        }
        for (const auto& each : found)
            if (each.first < parts_ + containers::to_hex(manifest_.generation))
                garbage_.push_back(each.first);
        for (const stored_record& each : all)
            if (each.readable && is_scattered(manifest_.records.at(each.name))) {
                const store_request whole{0, store_request::kind::replace, each.name, each.bytes};
                perform({&whole, 1});
            }
        perform({}); // its commit also shows that no successor has erased parts
        return all;
    }

    /// An empty batch erases all garbage.
    std::vector<store_result> perform(std::span<const store_request> writes) {
        // During an outage this throws, so retries add nothing to doubtful_.
        if (!doubtful_.empty()) commit({}, manifest_);
        while (writes.empty() && garbage_.size() > step) commit({}, manifest_);
        progress work{manifest_};
        std::vector<store_result> results;
        try {
            for (const store_request& each : writes) {
                add(each, work);
                results.push_back({each.id, 0, {}});
            }
            commit(std::move(work.unsent), work.next);
        } catch (...) {
            doubtful_.insert(doubtful_.end(), work.made.begin(), work.made.end());
            first_open_run_ = next_run_; // a put may still land, so its key is never used again
            throw;
        }
        manifest_ = std::move(work.next);
        for (auto& [name, tail] : work.tails) {
            tails_.erase(name);
            if (!tail.empty()) tails_.emplace(name, std::move(tail));
        }
        garbage_.insert(garbage_.end(), work.dropped.begin(), work.dropped.end());
        return results;
    }

private:
    using manifest = detail::manifest;
    struct progress {
        manifest next;
        std::vector<write> unsent = {};
        std::vector<std::string> made = {}, dropped = {}; ///< keys of parts
        std::map<std::string, std::string> tails = {};    ///< of the records written; empty: none
    };

    template <class Result>
    static Result need(Result result) {
        if (!result.ok()) throw store_unavailable("the store is unavailable: " + result.reason);
        return result;
    }
    std::string key_of(const manifest::run& run, std::uint64_t part) const {
        using containers::to_hex;
        return parts_ + to_hex(run.generation) + to_hex(run.id) + to_hex(part);
    }
    std::vector<std::string> keys_of(const manifest::record& record) const {
        std::vector<std::string> keys;
        for (const manifest::run& run : record.runs)
            for (std::uint64_t part = 0; part < run.parts; ++part)
                keys.push_back(key_of(run, part));
        return keys;
    }
    std::map<std::string, std::string> list_parts() {
        std::map<std::string, std::string> found;
        const auto take = [&](entry& each) {
            if (each.key.size() == key_of({}, 0).size() &&
                each.key.find_first_not_of(containers::hex_digits, parts_.size()) ==
                    std::string::npos)
                found[each.key] = std::move(each.value);
        };
        need(store_->for_each(parts_, take, {6 * timeout_}));
        return found;
    }

    void raise_generation() {
        for (int tries = 0; tries < 100; ++tries) {
            const get_result seen = need(store_->get(manifest_key_, {timeout_}));
            if (!seen.value && !list_parts().empty())
                throw store_failure(manifest_key_ + " is missing, although there are parts");
            manifest_ = seen.value ? manifest::decode(*seen.value, manifest_key_) : manifest{};
            ++manifest_.generation;
            const write raised{.key = manifest_key_,
                               .value = manifest_.encode(),
                               .expect = seen.version,
                               .may_repeat = true}; // a manifest is never erased
            const auto done = store_->apply({raised}, timeout_);
            if (done.outcome == outcome::conflict) continue;
            versions_ = {need(done).version};
            next_run_ = done.version.token / 2; // random: a restore can repeat a generation
            return;
        }
        throw store_in_use("another process keeps writing " + manifest_key_);
    }

    std::size_t part_size() const { return (std::min<std::size_t>)(can_.max_value, 256U << 10U); }
    std::size_t max_tail() const { return part_size() / 4; }
    bool is_open(const manifest::run& run) const {
        return run.generation == manifest_.generation && run.id >= first_open_run_;
    }
    /// Each process leaves its last tail unjoined, and records of 0.3 have a part for each append.
    bool is_scattered(const manifest::record& record) const {
        return keys_of(record).size() > 2 * (step + record.size / (max_tail() + 1));
    }

    void add(const store_request& request, progress& work) {
        manifest::record& record = work.next.records[request.name];
        const std::string_view bytes(reinterpret_cast<const char*>(request.bytes.data()),
                                     request.bytes.size());
        if (const auto known = tails_.find(request.name); known != tails_.end())
            work.tails.insert(*known);
        std::string& tail = work.tails[request.name];
        if (request.what == store_request::kind::append) return append(record, tail, bytes, work);
        tail.clear();
        drop(std::exchange(record, {bytes.size(), {}}), work);
        if (request.what == store_request::kind::erase)
            work.next.records.erase(request.name);
        else
            add_parts(record, bytes, true, work);
    }
    void drop(const manifest::record& record, progress& work) const {
        for (std::string& key : keys_of(record)) work.dropped.push_back(std::move(key));
    }
    /// Small appends gather in a last run, the tail. It is written again as one part when it has
    /// many, and moves to the run before it when it is large.
    void append(manifest::record& record, std::string& tail, std::string_view bytes,
                progress& work) {
        if (bytes.empty()) return;
        const bool had_tail = !tail.empty();
        tail += bytes;
        record.size += bytes.size();
        const bool is_small = tail.size() <= max_tail();
        if (had_tail) {
            const manifest::run last = record.runs.back();
            if (is_small && is_open(last) && last.parts < step)
                return add_parts(record, bytes, false, work);
            drop({0, {last}}, work);
            record.runs.pop_back();
        }
        add_parts(record, tail, is_small, work);
        if (!is_small) tail.clear();
    }
    void add_parts(manifest::record& record, std::string_view bytes, bool begins_run,
                   progress& work) {
        if (begins_run || record.runs.empty() || !is_open(record.runs.back()))
            record.runs.push_back({manifest_.generation, next_run_++, 0});
        for (std::size_t at = 0; at < bytes.size(); at += part_size()) {
            if (work.unsent.size() == step) commit(std::exchange(work.unsent, {}), manifest_);
            work.made.push_back(key_of(record.runs.back(), record.runs.back().parts++));
            work.unsent.push_back({.key = work.made.back(),
                                   .value = std::string(bytes.substr(at, part_size())),
                                   .may_repeat = true});
        }
    }

    /// Writes parts, erases some garbage, and sets the manifest. If they are one batch, a failover
    /// that loses any of it changes the manifest's version, and no later batch applies.
    void commit(std::vector<write> writes, const manifest& next) {
        const std::size_t kept = garbage_.size() - (std::min)(garbage_.size(), step);
        for (std::size_t i = kept; i < garbage_.size(); ++i)
            writes.push_back({.key = garbage_[i], .action = action::erase, .may_repeat = true});
        if (writes.size() >= can_.max_batch) {
            std::vector<batch> alone;
            for (const write& each : writes) alone.emplace_back(&each, 1);
            for (const apply_result& each : store_->apply_each(alone, timeout_)) need(each);
            writes.clear();
        }
        writes.push_back({manifest_key_, next.encode(), versions_.at(0)});
        apply_result done = store_->apply(writes, timeout_);
        if (done.outcome == outcome::conflict) {
            writes.back().expect = own_version();
            done = store_->apply(writes, timeout_);
        }
        if (done.outcome == outcome::unknown) versions_.push_back(done.version);
        versions_ = {need(done).version};
        garbage_.resize(kept);
        for (std::string& key : std::exchange(doubtful_, {})) garbage_.push_back(std::move(key));
    }
    version own_version() {
        const get_result seen = need(store_->get(manifest_key_, {timeout_}));
        if (std::ranges::count(versions_, seen.version) != 0) return seen.version;
        if (seen.value &&
            manifest::decode(*seen.value, manifest_key_).generation > manifest_.generation)
            throw store_fenced("fenced: a later process has taken over " + manifest_key_);
        throw store_fenced("a failover or a restore has lost acknowledged writes of " +
                           manifest_key_);
    }

    static constexpr std::size_t step = 32;
    std::shared_ptr<key_value> store_;
    capabilities can_;
    std::chrono::milliseconds timeout_;
    std::string manifest_key_, parts_;
    manifest manifest_{};           ///< the last one that was acknowledged
    std::vector<version> versions_; ///< of that one, and of `unknown` ones since
    std::uint64_t next_run_ = 0, first_open_run_ = 0;
    std::map<std::string, std::string> tails_; ///< by record, the bytes of its tail
    std::vector<std::string> garbage_;
    std::vector<std::string> doubtful_; ///< parts of failed writes; garbage after the next commit
};

} // namespace joinery::storage
