// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../storage/any_backend.hpp"
#include "../../../../storage/records.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <exception>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// A write, and how many results its component had polled when it requested it.
struct waiting_write {
    storage::store_request request;
    std::uint64_t polled = 0;
};

/// How to treat the records of a backend that returns no `born`.
enum class unknown_birth : std::uint8_t {
    trusted, ///< the records pass for the replica's own
    doubted  ///< they pass for a copy, so each start takes a new id
};

/// Keeps the order that storage::store_request promises, so that no backend has to.
///
/// State      the backend; how many results there have been; records whose last write failed.
/// Invariant  a batch of the backend has at most one write of a record. An append that was asked
///            for before the component heard of a failure of that record fails too.
/// Cost       appends to one record that follow each other become one write.
class record_writer {
public:
    record_writer(storage::any_backend its, unknown_birth births)
        : backend_(std::move(its)), births_(births) {}

    const storage::any_backend& backend() const { return backend_; }
    /// The backend's error message if it is fenced, or if a record has changed under it.
    const std::string& fenced() const { return fenced_; }

    /// The records, sorted by name. Throws store_failure for encoded records, which the component
    /// would mistake for damaged ones.
    std::vector<storage::stored_record> read_all() {
        auto all = backend_.read_all();
        std::ranges::sort(all, {}, &storage::stored_record::name);
        for (auto& each : all) {
            if (each.born == 0 && births_ == unknown_birth::doubted) each.born = born_earlier;
            if (storage::is_encoded(each))
                throw storage::store_failure("the record " + each.name +
                                             " is encrypted or compressed, and this program has no "
                                             "codec (extras::encode_with)");
        }
        return all;
    }

    /// Performs the writes and returns their results in order.
    std::vector<storage::store_result> perform(std::vector<waiting_write> writes) {
        writes_ = std::move(writes);
        results_.assign(writes_.size(), {});
        first_ = std::exchange(result_count_, result_count_ + writes_.size());
        std::map<std::string, std::deque<std::size_t>> left;
        for (std::size_t i = 0; i < writes_.size(); ++i) {
            results_[i].id = writes_[i].request.id;
            left[writes_[i].request.name].push_back(i);
        }
        while (!left.empty()) {
            std::vector<storage::store_request> batch;
            std::vector<places> sources;
            for (auto& [name, queue] : left) {
                refuse_stale_appends(name, queue);
                if (!queue.empty()) batch.push_back(take(queue, sources.emplace_back()));
            }
            std::erase_if(left, [](const auto& each) { return each.second.empty(); });
            const auto done = attempt(batch);
            for (std::size_t i = 0; i < batch.size(); ++i) note(batch[i], sources[i], done[i]);
        }
        writes_.clear();
        return std::move(results_);
    }

private:
    using kind = storage::store_request::kind;
    using places = std::vector<std::size_t>;         ///< in writes_
    static constexpr std::uint64_t born_earlier = 1; ///< no write gets this one

    bool begins_with_append(const std::deque<std::size_t>& queue) const {
        return !queue.empty() && writes_[queue.front()].request.what == kind::append;
    }
    void refuse_stale_appends(const std::string& name, std::deque<std::size_t>& queue) {
        const auto until = blocked_.find(name);
        if (until == blocked_.end()) return;
        while (begins_with_append(queue) && writes_[queue.front()].polled < until->second) {
            results_[queue.front()].error = "an earlier write of " + name + " failed";
            queue.pop_front();
        }
    }
    /// The next write of a record; `from` gets the requests that were coalesced into it.
    storage::store_request take(std::deque<std::size_t>& queue, places& from) {
        from.push_back(queue.front());
        storage::store_request made = std::move(writes_[queue.front()].request);
        for (queue.pop_front(); made.what == kind::append && begins_with_append(queue);
             queue.pop_front()) {
            const auto& more = writes_[queue.front()].request.bytes;
            made.bytes.insert(made.bytes.end(), more.begin(), more.end());
            from.push_back(queue.front());
        }
        return made;
    }

    std::vector<storage::store_result> attempt(const std::vector<storage::store_request>& batch) {
        if (batch.empty()) return {};
        if (!fenced_.empty())
            return std::vector(batch.size(), storage::store_result{0, 0, fenced_});
        std::string why = "the backend did not return one result for each write";
        try {
            auto done = backend_.perform(batch);
            if (done.size() == batch.size()) return done;
        } catch (const storage::store_fenced& failed) {
            why = fenced_ = *failed.what() == '\0' ? "fenced" : failed.what();
        } catch (const std::exception& failed) {
            why = *failed.what() == '\0' ? "the backend failed" : failed.what();
        } catch (...) {
            why = "the backend failed";
        }
        return std::vector(batch.size(), storage::store_result{0, 0, why});
    }
    void note(const storage::store_request& write, const places& from,
              const storage::store_result& done) {
        std::uint64_t born = done.born;
        if (!done.ok()) {
            blocked_[write.name] = first_ + from.front() + 1;
            // The component would only repeat the append. Its next start deals with the loss.
            if (done.was_changed) fenced_ = done.error;
        } else {
            blocked_.erase(write.name);
            if (born == 0 && births_ == unknown_birth::doubted && write.what != kind::erase)
                born = ++last_born_;
        }
        for (const std::size_t i : from) {
            results_[i].born = born;
            results_[i].error = done.error;
        }
    }

    storage::any_backend backend_;
    unknown_birth births_;
    std::string fenced_;
    std::uint64_t last_born_ = born_earlier;
    std::uint64_t result_count_ = 0;               ///< results of all writes so far
    std::map<std::string, std::uint64_t> blocked_; ///< until so many results have been polled

    // The state of the current batch.
    std::vector<waiting_write> writes_;
    std::uint64_t first_ = 0; ///< results before theirs
    std::vector<storage::store_result> results_;
};

} // namespace joinery::extras::detail
