// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/random.hpp"
#include "../storage/key_value.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace joinery::testing {

struct key_value_suite_options {
    /// Begins each key and each fence's name, such as a hash tag of Redis. None has it at first.
    std::string prefix = {};
    std::size_t operations = 300;           ///< random ones
    std::size_t largest_value = 16U << 20U; ///< where the store allows more
    /// Lets at least that much of the store's time pass. Without it, expiry is not checked.
    std::function<void(std::chrono::milliseconds)> pass_time = nullptr;
    /// Runs each task in a thread, and joins them. Without it, writers take turns.
    std::function<void(const std::vector<std::function<void()>>&)> run_together = nullptr;
    std::uint64_t seed = 1;
};

/// Checks what storage::key_value promises, as far as its capabilities() go. `open()` gives another
/// connection to one store, which has no faults meanwhile. Result: the first rule that does not
/// hold, in words, or nothing.
class key_value_suite {
public:
    using opener = std::function<std::shared_ptr<storage::key_value>()>;

    explicit key_value_suite(opener open, key_value_suite_options options = {})
        : open_(std::move(open)), options_(std::move(options)), chance_(options_.seed) {}

    std::vector<std::string> run() {
        try {
            store_ = open_();
            can_ = store_->capabilities();
            step("a new store is empty", [&] { scan("", 10); });
            step("keys are any bytes", [&] { odd_keys(); });
            step("the stated limits are reached", [&] { limits(); });
            step("an old version conflicts", [&] { old_versions(); });
            if (can_.max_batch > 1) step("a failing batch changes nothing", [&] { batches(); });
            if (can_.has_fences) step("a smaller token conflicts", [&] { fences(); });
            if (can_.has_ttl && options_.pass_time) step("keys expire", [&] { expiry(); });
            step("random operations of seed " + std::to_string(options_.seed), [&] { random(); });
            step("one of racing writers wins", [&] { races(); });
            step("a scan survives erasures", [&] { drain(); });
        } catch (const std::exception& failed) {
            return {step_ + ": " + failed.what()};
        }
        return {};
    }

private:
    using write = storage::write;
    using action = storage::action;
    using outcome = storage::outcome;
    using keys = std::vector<std::string>;
    static constexpr std::chrono::milliseconds timeout{60'000};

    static void require(bool holds, const char* rule, const std::string& reason = {}) {
        if (!holds) throw std::runtime_error(rule + (reason.empty() ? "" : " (" + reason + ")"));
    }
    /// After each step, a new connection must find what the model has.
    void step(std::string name, const std::function<void()>& body) {
        step_ = std::move(name);
        body();
        store_ = open_();
        scan("", 1000);
    }
    std::string key(const std::string& name) const { return options_.prefix + name; }
    std::string bytes(std::size_t size) {
        std::string made(size, 0);
        for (char& each : made) each = static_cast<char>(chance_.next());
        return made;
    }
    storage::version version_of(const std::string& name) const {
        const auto found = model_.find(name);
        return found == model_.end() ? storage::version{} : found->second.version;
    }

    // These three compare the store with the model.
    void get(const keys& names) {
        const auto found = store_->get_each(names, {.timeout = timeout});
        require(found.size() == names.size(), "each key has a result");
        for (std::size_t i = 0; i < names.size(); ++i) {
            const auto known = model_.find(names[i]);
            require(found[i].ok(), "a read succeeds", found[i].reason);
            require(known == model_.end() ? !found[i].value : found[i].value == known->second.value,
                    "a read finds the last value written");
            require(found[i].version == version_of(names[i]), "a read finds that write's version");
        }
    }
    /// The batches share no key and no fence.
    void apply(const std::vector<std::vector<write>>& all) {
        const auto results =
            store_->apply_each(std::vector<storage::batch>(all.begin(), all.end()), timeout);
        require(results.size() == all.size(), "each batch has a result");
        for (std::size_t i = 0; i < all.size(); ++i) note(all[i], results[i]);
    }
    void scan(const std::string& prefix, std::size_t limit, bool erases = false) {
        std::map<std::string, storage::entry> wanted;
        for (const auto& each : model_)
            if (each.first.starts_with(key(prefix))) wanted.insert(each);
        std::set<std::string> seen;
        storage::scan_result page;
        for (std::size_t pages = 0; pages == 0 || !page.cursor.empty(); ++pages) {
            require(pages < 100'000, "a scan ends");
            page = store_->scan(key(prefix), page.cursor, limit, {.timeout = timeout});
            require(page.ok(), "a scan succeeds", page.reason);
            std::vector<std::vector<write>> erasures;
            for (const storage::entry& each : page.entries) {
                const auto known = wanted.find(each.key);
                require(known != wanted.end(), "a scan finds only present keys with its prefix");
                require(each.value == known->second.value && each.version == known->second.version,
                        "a scan finds values and versions");
                if (seen.insert(each.key).second && erases)
                    erasures.push_back({{.key = each.key, .action = action::erase}});
            }
            apply(erasures);
        }
        require(seen.size() == wanted.size(), "a scan finds every key");
    }
    void note(const std::vector<write>& writes, const storage::apply_result& result) {
        const bool holds = std::ranges::all_of(writes, [&](const write& each) {
            return (!each.expect || *each.expect == version_of(each.key)) &&
                   (!each.fence || each.fence->token >= fences_[each.fence->name]);
        });
        require(!holds || result.ok(), "a batch whose conditions hold applies", result.reason);
        require(holds || result.outcome == outcome::conflict, "any other batch conflicts",
                result.reason);
        if (!holds) return;
        for (const write& each : writes) {
            if (each.fence)
                fences_[each.fence->name] =
                    (std::max)(fences_[each.fence->name], each.fence->token);
            if (each.action == action::erase) model_.erase(each.key);
            if (each.action != action::put) continue;
            require(result.version.token != 0 &&
                        versions_.emplace(each.key, result.version.token).second,
                    "a key never has a version twice");
            model_[each.key] = {each.key, each.value, result.version};
        }
    }
    void apply_and_get(const std::vector<write>& writes) {
        apply({writes});
        keys names;
        for (const write& each : writes) names.push_back(each.key);
        get(names);
    }

    void odd_keys() {
        using namespace std::string_literals;
        const keys odd{"a",    "A",   "a ",  "a/",       "a/b",   "a//b",     "a/../b",    ".",
                       "..",   "/",   "a%",  "a%2F",     "a_",    "a*",       "a?",        "a[b]",
                       "a\\",  "a'",  "a+",  "a\0"s,     "a\0b"s, "a\xff",    "a\xff\xff", "b",
                       "\xff", "\0"s, "a&<", "\xff\xff", "a\r\n", "a\xff\0"s, "ab",        "a\\b"};
        keys names;
        for (const std::string& each : odd) names.push_back(key(each));
        for (int first = 0; first < 256; first += 16) {
            names.push_back(key("bytes"));
            for (int i = first; i < first + 16; ++i) names.back() += static_cast<char>(i);
        }
        std::vector<std::vector<write>> all;
        for (const std::string& each : names) all.push_back({{each, each, storage::absent}});
        apply(all);
        names.push_back(names.front());
        get(names);
        for (const std::string& each : odd) scan(each, 5);
    }
    void limits() {
        const std::string longest = key(bytes(can_.max_key - options_.prefix.size()));
        std::string largest = bytes(4099);
        const std::size_t size = (std::min)(can_.max_value, options_.largest_value);
        while (largest.size() < size) largest += largest;
        apply_and_get({{longest, largest.substr(0, size)}});
        scan(longest.substr(options_.prefix.size()), 10);
        apply_and_get({{longest, ""}});
        if (can_.has_fences) apply_and_get({{.key = longest, .fence = {{longest, 1}}}});
        std::vector<write> many((std::min<std::size_t>)(can_.max_batch, 1000));
        for (std::size_t i = 0; i < many.size(); ++i) many[i].key = key("m" + std::to_string(i));
        apply_and_get(many);
        for (write& each : many) each.action = action::erase;
        apply_and_get(many);
    }
    void old_versions() {
        const std::string name = key("again");
        apply_and_get({{name, "same", storage::absent}});
        const storage::version old = version_of(name);
        apply_and_get({{.key = name, .expect = old, .action = action::erase}});
        for (int life = 0; life < 2; ++life) // while it is absent, and after it was created again
            for (const storage::version expected : {old, storage::version{}})
                for (const action what : {action::check, action::erase, action::put})
                    apply_and_get({{name, "same", expected, {}, {}, what}});
    }
    void batches() {
        for (const action what : {action::put, action::erase, action::check}) {
            const write fails{key("a"), "", storage::absent, {}, {}, what};
            const write other{key("b"), "new", {}, {}, {}, what};
            apply_and_get({fails, other});
            apply_and_get({other, {key("0"), "new", storage::version{1}}});
            apply_and_get({{key("A"), "new"}, fails});
        }
    }
    void fences() {
        const auto fenced = [&](const char* name, std::uint64_t token, action what = action::put,
                                storage::expectation expect = storage::anything) {
            return write{key(name), bytes(4), expect, {}, {{key("a"), token}}, what};
        };
        for (const std::uint64_t token : {0U, 9U, 9U, 10U, 9U}) apply_and_get({fenced("f", token)});
        apply_and_get({fenced("f", 99, action::put, storage::absent)}); // which raises nothing
        std::uint64_t token = 10;
        for (const action what : {action::check, action::erase, action::put}) {
            apply_and_get({fenced("f", ++token, what)});
            apply_and_get({fenced("g", token - 1, what)});
        }
        if (can_.max_batch > 1) apply_and_get({fenced("f", 22), fenced("g", 20)});
        apply_and_get({fenced("f", 21)});
        for (const std::uint64_t great : {(1ULL << 53U) + 1, 1ULL << 63U, ~0ULL})
            for (const std::uint64_t shown : {great, great - 1})
                apply_and_get({fenced("f", shown)});
    }
    void expiry() {
        const std::chrono::milliseconds brief(100);
        const keys names{key("t0"), key("t1"), key("t2"), key("t3"), key("t4"), key("t5")};
        for (const std::string& each : names) apply({{{each, "brief", {}, brief}}});
        const storage::version old = version_of(names[0]);
        apply({{{.key = names[0], .action = action::check}},
               {{names[3], "for ever"}},
               {{names[4], "long", {}, 1000 * brief}},
               {{names[5], "longest", {}, std::chrono::hours(24 * 36'500)}}});
        options_.pass_time(2 * brief);
        for (std::size_t i = 0; i < 3; ++i) model_.erase(names[i]);
        scan("t", 2);
        get(names);
        apply_and_get({{names[0], "late", old}});
        apply_and_get({{.key = names[1], .expect = storage::absent, .action = action::check}});
        apply_and_get({{names[2], "new", storage::absent}});
        apply_and_get({{.key = names[4], .action = action::erase}});
    }
    write random_write(const std::string& name, const std::string& fence) {
        write made{name, bytes(chance_.below(40))};
        if (chance_.chance(1, 2)) made.expect = version_of(name);
        if (chance_.chance(1, 6)) made.expect = storage::version{chance_.below(2) * chance_.next()};
        if (chance_.chance(1, 2)) made.action = static_cast<action>(chance_.below(3));
        if (can_.has_ttl && chance_.chance(1, 5)) made.ttl = std::chrono::hours(24);
        if (can_.has_fences && chance_.chance(1, 4))
            made.fence = {fence,
                          (std::max<std::uint64_t>)(fences_[fence], 1) - 1 + chance_.below(4)};
        return made;
    }
    void random() {
        keys names;
        for (int i = 0; i < 24; ++i) names.push_back(key("r" + bytes(2) + std::to_string(i)));
        for (std::size_t done = 0; done < options_.operations; ++done) {
            for (std::string& each : names) each.swap(names[chance_.below(names.size())]);
            std::vector<std::vector<write>> all(1 + chance_.below(3));
            auto next = names.begin();
            for (std::size_t i = 0; i < all.size(); ++i)
                for (auto n = chance_.below((std::min<std::size_t>)(can_.max_batch, 4)) + 1; n > 0;
                     --n)
                    all[i].push_back(random_write(*next++, key("r" + std::to_string(i))));
            if (chance_.chance(1, 20))
                scan("r", 1 + chance_.below(12));
            else if (chance_.chance(1, 2))
                get({names.begin(), next});
            else
                apply(all);
        }
    }
    void races() {
        std::vector<std::shared_ptr<storage::key_value>> writers(16);
        for (auto& each : writers) each = open_();
        for (int round = 0; round < 6; ++round) { // to create a key, and then to replace it
            const std::string name = key("race" + std::to_string(round / 2));
            std::vector<std::vector<write>> writes;
            std::vector<storage::apply_result> results(writers.size());
            std::vector<std::function<void()>> tasks;
            for (std::size_t i = 0; i < writers.size(); ++i) {
                writes.push_back({{name, std::to_string(i), version_of(name)}});
                tasks.emplace_back([&, i] {
                    try {
                        results[i] = writers[i]->apply(writes[i], timeout);
                    } catch (const std::exception& failed) {
                        results[i].reason = failed.what();
                    }
                });
            }
            if (options_.run_together) options_.run_together(tasks);
            if (!options_.run_together)
                for (const auto& task : tasks) task();
            for (const bool won : {true, false})
                for (std::size_t i = 0; i < writers.size(); ++i)
                    if (results[i].ok() == won) note(writes[i], results[i]);
            get({name});
        }
    }
    void drain() { scan("", 7, true); }

    opener open_;
    key_value_suite_options options_;
    gossip::random chance_;
    std::shared_ptr<storage::key_value> store_;
    storage::capabilities can_;
    std::string step_ = "the store opens";
    std::map<std::string, storage::entry> model_;
    std::map<std::string, std::uint64_t> fences_;
    std::set<std::pair<std::string, std::uint64_t>> versions_;
};

/// What of storage::key_value's promises the store that `open()` connects to does not keep.
inline std::vector<std::string> check_key_value(key_value_suite::opener open,
                                                key_value_suite_options options = {}) {
    return key_value_suite(std::move(open), std::move(options)).run();
}

} // namespace joinery::testing
