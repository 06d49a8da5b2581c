// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/random.hpp"
#include "../storage/key_value.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::testing {

/// A storage::key_value in memory, whose clock and faults are the test's. One seed gives one run.
class memory_store : public storage::key_value {
public:
    /// Each of them makes a read `unavailable`.
    enum class fault : std::uint8_t {
        unavailable,
        lost_request, ///< a write is `unknown`, and has not applied
        lost_reply    ///< a write is `unknown`, and has applied unless it conflicts
    };
    static constexpr storage::capabilities everything{1024, 1U << 20U, 1000, true, true, true};

    explicit memory_store(std::uint64_t seed = 1, storage::capabilities can = everything)
        : chance_(seed), can_(can) {}

    void advance(milliseconds by) { now_ += by; }
    /// The next `calls` calls fail, in place of what was injected before.
    void inject(fault what, std::uint64_t calls = 1) {
        fault_ = what;
        faults_left_ = calls;
    }
    /// The next failover loses what is written from now on.
    void pause_replication() { standby_ = data_; }
    void fail_over() {
        if (standby_) data_ = *std::exchange(standby_, std::nullopt);
        ++failovers_;
    }
    /// Round trips so far, failed ones too.
    std::uint64_t calls() const { return calls_; }

    storage::capabilities capabilities() const override { return can_; }
    std::uint64_t failovers() const override { return failovers_; }

private:
    using outcome = storage::outcome;
    struct row {
        std::string value;
        storage::version version;
        milliseconds expires;
    };
    struct data {
        std::map<std::string, row> rows;
        std::map<std::string, std::uint64_t> fences;
    };

    bool fails() {
        ++calls_;
        return faults_left_ > 0 && faults_left_-- > 0;
    }
    storage::get_result find(const std::string& key) const {
        const auto found = data_.rows.find(key);
        if (found == data_.rows.end() || found->second.expires <= now_) return {{outcome::ok}};
        return {{outcome::ok}, found->second.value, found->second.version};
    }
    outcome commit(storage::batch writes, storage::version made) {
        for (const storage::write& each : writes)
            if ((each.expect && *each.expect != find(each.key).version) ||
                (each.fence && each.fence->token < data_.fences[each.fence->name]))
                return outcome::conflict;
        for (const storage::write& each : writes) {
            const auto expires = each.ttl.count() == 0 ? (milliseconds::max)() : now_ + each.ttl;
            if (each.action == storage::action::put)
                data_.rows[each.key] = {each.value, made, expires};
            if (each.action == storage::action::erase) data_.rows.erase(each.key);
            if (!each.fence) continue;
            std::uint64_t& greatest = data_.fences[each.fence->name];
            greatest = (std::max)(greatest, each.fence->token);
        }
        return outcome::ok;
    }

    std::vector<storage::get_result> do_get(std::span<const std::string> keys,
                                            const storage::read_options&) override {
        std::vector<storage::get_result> found(keys.size(), {{outcome::unavailable, "injected"}});
        if (!fails())
            for (std::size_t i = 0; i < keys.size(); ++i) found[i] = find(keys[i]);
        return found;
    }
    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds) override {
        const bool failed = fails();
        const outcome said = fault_ == fault::unavailable ? outcome::unavailable : outcome::unknown;
        std::vector<storage::apply_result> results;
        for (const storage::batch writes : batches) {
            storage::apply_result result{{said, "injected"}, {chance_.next() | 1U}};
            if (!failed) result = {{commit(writes, result.version)}, result.version};
            if (failed && fault_ == fault::lost_reply) commit(writes, result.version);
            results.push_back(std::move(result));
        }
        return results;
    }
    storage::scan_result do_scan(std::string_view prefix, std::string_view cursor,
                                 std::size_t limit, const storage::read_options&) override {
        if (fails()) return {{outcome::unavailable, "injected"}};
        storage::scan_result page{{outcome::ok}};
        for (auto at = data_.rows.lower_bound(std::string((std::max)(prefix, cursor)));
             at != data_.rows.end() && at->first.starts_with(prefix) && page.cursor.empty(); ++at) {
            if (page.entries.size() == limit)
                page.cursor = at->first;
            else if (at->second.expires > now_)
                page.entries.push_back({at->first, at->second.value, at->second.version});
        }
        return page;
    }

    gossip::random chance_;
    storage::capabilities can_;
    data data_;
    std::optional<data> standby_;
    milliseconds now_{0};
    fault fault_ = fault::unavailable;
    std::uint64_t faults_left_ = 0;
    std::uint64_t calls_ = 0;
    std::uint64_t failovers_ = 0;
};

} // namespace joinery::testing
