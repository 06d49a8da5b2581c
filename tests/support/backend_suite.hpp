// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <gossip/random.hpp>
#include <storage/any_backend.hpp>
#include <storage/records.hpp>
#include <storage/store_failure.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace joinery::testing {

struct backend_suite_options {
    /// With true, some or all writes are to fail from now on; with false, none. Without it,
    /// failures are not checked.
    std::function<void(bool)> set_failing = nullptr;
    std::size_t many = 1'100; ///< records at once: more than a page of a bucket's listing
    std::uint64_t seed = 1;
};

/// Checks what storage::backend promises. `open()` opens the backend at one place, again and again,
/// and the place is empty at first. Result: what does not hold, in words.
/// It cannot cut the power: that a result is durable is checked only by opening the place again.
class backend_suite {
public:
    explicit backend_suite(std::function<storage::any_backend()> open,
                           backend_suite_options options = {})
        : open_(std::move(open)), options_(std::move(options)), chance_(options_.seed) {}

    std::vector<std::string> run() {
        try {
            reopen("a new place has no records");
            replaces();
            appends();
            erases();
            births();
            random_writes();
            if (options_.set_failing) failures();
            many();
            ownership();
        } catch (const std::exception& failed) {
            broken_.push_back(std::string("nothing throws while the place works: ") +
                              failed.what());
        }
        backend_ = {};
        return std::move(broken_);
    }

private:
    using kind = storage::store_request::kind;
    using request = storage::store_request;
    struct record {
        std::vector<std::byte> bytes;
        std::uint64_t born = 0;
    };

    void expect(bool holds, const std::string& what) {
        if (!holds && std::ranges::find(broken_, what) == broken_.end()) broken_.push_back(what);
    }
    request make(kind what, std::string name, std::size_t size = 0) {
        request made{chance_.next(), what, std::move(name), std::vector<std::byte>(size)};
        for (auto& each : made.bytes) each = static_cast<std::byte>(chance_.below(256));
        return made;
    }

    /// Whether all succeeded. Those that did are in the model.
    bool attempt(const std::vector<request>& batch) {
        std::vector<storage::store_result> done;
        try {
            done = backend_.perform(batch);
        } catch (const std::exception&) {
            return false;
        }
        expect(std::ranges::equal(batch, done, {}, &request::id, &storage::store_result::id),
               "each write has a result with its id, in the order of the batch");
        for (std::size_t i = 0; i < batch.size() && i < done.size(); ++i) {
            const request& write = batch[i];
            if (!done[i].ok()) continue;
            if (write.what != kind::append) model_.erase(write.name);
            if (write.what == kind::erase) continue;
            auto& its = model_.try_emplace(write.name, record{{}, done[i].born}).first->second;
            its.bytes.insert(its.bytes.end(), write.bytes.begin(), write.bytes.end());
        }
        return std::ranges::all_of(done, &storage::store_result::ok);
    }
    void perform(const std::vector<request>& batch) {
        expect(attempt(batch), "writes succeed while the place works");
    }

    /// Compares the place with the model, and goes on from what it has.
    void reopen(const std::string& what) {
        backend_ = {};
        backend_ = open_();
        std::map<std::string, record> found;
        for (auto& each : backend_.read_all()) {
            const auto known = model_.find(each.name);
            expect(each.readable && known != model_.end() && known->second.bytes == each.bytes,
                   what);
            expect(known == model_.end() || known->second.born == each.born,
                   "a record is found with the birth that its first write returned");
            expect(found.try_emplace(each.name, record{std::move(each.bytes), each.born}).second,
                   "a record is listed once");
        }
        expect(found.size() == model_.size(), what);
        model_ = std::move(found);
    }

    void replaces() {
        for (const std::size_t size : {1U, 4'096U, 1'100'000U})
            perform({make(kind::replace, "size-" + std::to_string(size), size)});
        perform({make(kind::replace, std::string(64, 'z'), 9), make(kind::replace, "-", 9)});
        reopen("a record is found as it was written");
        perform({make(kind::replace, "size-1100000", 10)});
        reopen("nothing is left of a record that was replaced");
        perform({make(kind::replace, "empty")});
        reopen("a record may be empty");
    }
    void appends() {
        perform({make(kind::append, "log", 5)});
        reopen("an append begins a record");
        perform({make(kind::append, "log", 5), make(kind::append, "empty", 5),
                 make(kind::append, "size-1", 5)});
        reopen("an append follows what an earlier process wrote");
        for (int i = 0; i < 12; ++i) perform({make(kind::append, "log", 3)});
        reopen("appends keep their order");
        perform({make(kind::replace, "log", 2)});
        perform({make(kind::append, "log", 2)});
        reopen("a replace drops what was appended");
    }
    void erases() {
        for (const char* name : {"a", "a_b", "a-b", "a0", "ab"})
            perform({make(kind::append, name, 4)});
        perform({make(kind::erase, "log"), make(kind::erase, "never-there")});
        reopen("an erased record is gone, with its appends");
        perform({make(kind::erase, "a"), make(kind::erase, "a_b")});
        reopen("an erase leaves records with similar names");
        perform({make(kind::erase, "ab")});
        perform({make(kind::append, "ab", 1)});
        reopen("an append after an erase begins anew");
    }
    /// A replica writes its snapshot again until that is younger than its log.
    void births() {
        const auto next = [&] {
            perform({make(kind::replace, "young", 1)});
            return model_["young"].born;
        };
        const std::uint64_t first = next();
        bool grows = first == 0;
        for (int tries = 0; tries < 20'000 && !grows; ++tries) grows = next() > first;
        expect(grows, "births are 0, or greater for later records");
    }
    void random_writes() {
        for (int life = 0; life < 4; ++life) {
            for (int round = 0; round < 10; ++round) {
                std::vector<request> batch;
                for (const char* name : {"r2", "r", "r1"}) {
                    const auto what = static_cast<kind>(chance_.below(3));
                    const auto size = static_cast<std::size_t>(chance_.below(40));
                    if (chance_.chance(2, 3))
                        batch.push_back(make(what, name, what == kind::erase ? 0 : size));
                }
                if (!batch.empty()) perform(batch);
            }
            reopen("random writes of seed " + std::to_string(options_.seed) + " are found");
        }
    }
    void failures() {
        perform({make(kind::replace, "failing", 8)});
        std::size_t failed = 0;
        for (int round = 0; round < 20; ++round) {
            const std::string fresh = "begun-" + std::to_string(round);
            options_.set_failing(true);
            if (!attempt({make(kind::append, "failing", 50), make(kind::append, fresh, 50)}))
                ++failed;
            options_.set_failing(false);
            perform({make(kind::append, "failing", 3), make(kind::append, fresh, 3)});
        }
        expect(failed > 0, "a write that fails says so");
        reopen("an append after a failed one follows the last bytes that were stored");
    }
    void many() {
        std::vector<request> batch;
        for (std::size_t i = 0; i < options_.many; ++i)
            batch.push_back(make(kind::replace, "many-" + std::to_string(i), 2));
        perform(batch);
        reopen("all of many records are listed");
        batch.clear();
        for (const auto& each : model_) batch.push_back(make(kind::erase, each.first));
        perform(batch);
        reopen("all records can be erased");
    }
    void ownership() {
        if (!backend_.is_locked()) return;
        storage::any_backend second;
        try {
            second = open_();
            second.read_all();
        } catch (const storage::store_in_use&) {
            return;
        }
        for (const kind what : {kind::replace, kind::append, kind::erase})
            expect(!attempt({make(what, "late")}), "a second user is refused, or fences the first");
    }

    std::function<storage::any_backend()> open_;
    backend_suite_options options_;
    gossip::random chance_;
    storage::any_backend backend_;
    std::map<std::string, record> model_;
    std::vector<std::string> broken_;
};

/// What of storage::backend's promises the backend that `open()` opens does not keep.
inline std::vector<std::string> check_backend(std::function<storage::any_backend()> open,
                                              backend_suite_options options = {}) {
    return backend_suite(std::move(open), std::move(options)).run();
}

} // namespace joinery::testing
