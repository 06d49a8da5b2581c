// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../submission.hpp"
#include "judge.hpp"
#include "records.hpp"

#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream {

/// Where the input of a submission does not meet that of the neighbouring epochs.
struct offset_mismatch {
    std::string partition;
    std::uint64_t expected = 0;
    std::uint64_t got = 0;

    friend bool operator==(const offset_mismatch&, const offset_mismatch&) = default;
};

} // namespace joinery::stream

namespace joinery::stream::detail {

/// Checks input ranges against the retained epochs that lead to one plan.
///
/// Invariant  only a submission that is here refutes a range: one that is missing may be late.
///            Each epoch counts under one plan, so what a successor has replaced refutes nothing.
template <class Checkpoint> // so that only a program that uses it compiles it
class continuity {
public:
    continuity(const records& all, const plan_key& under) : all_(all), under_(under) {}

    /// For a submitter: each range meets its two neighbours, and no other member has the input.
    std::optional<offset_mismatch> check_submission(const submission& what) {
        for (const auto& [input, range] : what.offsets) {
            const claim own{&what, under_, range};
            if (range.begin > range.end) return offset_mismatch{input, range.begin, range.end};
            if (input != what.member)
                for (const claim& other : all_claims(input, what.epoch, under_))
                    if (other.by->member != what.member)
                        return offset_mismatch{input, other.range.end, range.begin};
            if (auto found = step_back(input, own, 0).mismatch) return found;
            if (auto found = check_next(input, own)) return found;
        }
        return std::nullopt;
    }

    /// For a signer: each range leads back to the last stable epoch. One step would not do, since
    /// a snapshot inherits the errors of those before it.
    std::optional<offset_mismatch> check_epoch(std::uint64_t epoch) {
        std::uint64_t stable = 0;
        newest_first(all_, [&](std::uint64_t each) {
            if (each <= epoch && is_stable(each, plan_at(each))) stable = each;
            return stable != 0;
        });
        for (const submission* each : submissions(epoch, under_)) {
            for (const auto& [input, range] : each->offsets) {
                step last{claim{each, under_, range}, {}};
                while (last.previous && last.previous->by->epoch > stable)
                    last = step_back(input, *last.previous, stable);
                if (last.mismatch) return last.mismatch;
            }
        }
        return std::nullopt;
    }

private:
    struct claim {
        const submission* by;
        plan_key under;
        offset_range range;
    };
    /// Neither is set where there is nothing more to check.
    struct step {
        std::optional<claim> previous;
        std::optional<offset_mismatch> mismatch;
    };

    static bool meets(const offset_range& first, const offset_range& second, bool adjacent) {
        if (first.generation != second.generation) return first.generation < second.generation;
        return adjacent ? first.end == second.begin : first.end <= second.begin;
    }

    /// Finds the claim that `next` continues, in the epochs from `lowest` on.
    step step_back(const std::string& input, const claim& next, std::uint64_t lowest) {
        std::uint64_t epoch = next.by->epoch;
        bool adjacent = true;
        while (epoch > lowest) {
            const auto at = all_.cells.lower_bound({epoch, {}, {}});
            if (at == all_.cells.begin() || std::prev(at)->first.epoch < lowest) break;
            adjacent &= std::prev(at)->first.epoch + 1 == epoch;
            epoch = std::prev(at)->first.epoch;
            const plan_key key = plan_at(epoch);
            if (key != next.under && resumes_stable_epoch(next)) break;
            auto found = claims(input, epoch, key, next.by->member);
            adjacent &= !found.empty();
            if (found.empty()) continue;
            const claim first = found.front();
            std::erase_if(found, [&](auto& c) { return !meets(c.range, next.range, adjacent); });
            if (found.size() == 1 && found[0].range.generation == next.range.generation)
                return {found[0], {}};
            if (!found.empty()) break; // a reset, or a conflict of which either side may be right
            if (!is_abandoned(first, next))
                return {{}, offset_mismatch{input, first.range.end, next.range.begin}};
        }
        return {};
    }

    /// Looks only at the same plan, since a later one may have gone back.
    std::optional<offset_mismatch> check_next(const std::string& input, const claim& own) const {
        for (std::uint64_t epoch = own.by->epoch; epoch != last_epoch;) {
            const auto at = all_.cells.lower_bound({epoch + 1, {}, {}});
            if (at == all_.cells.end()) break;
            epoch = at->first.epoch;
            const auto found = claims(input, epoch, under_, own.by->member);
            for (const claim& each : found)
                if (meets(own.range, each.range, epoch == own.by->epoch + 1)) return std::nullopt;
            if (!found.empty()) return offset_mismatch{input, found[0].range.begin, own.range.end};
        }
        return std::nullopt;
    }

    /// Whether a new plan reads the input of an unstable epoch again. Once a later plan has had
    /// an epoch, reading may stand anywhere in that input.
    bool is_abandoned(const claim& old, const claim& next) const {
        if (old.under == next.under || is_stable(old.by->epoch, old.under)) return false;
        return plan_at(next.by->epoch - 1) != old.under ||
               std::pair(next.range.generation, next.range.begin) <=
                   std::pair(old.range.generation, old.range.begin);
    }

    /// Whether the inputs of the claim's epoch all begin where one stable epoch of an older plan
    /// ended. It need not be the newest, which may have lost its bytes or become stable too late.
    bool resumes_stable_epoch(const claim& next) {
        const auto [answer, is_new] = resumes_.try_emplace(next.by->epoch, false);
        if (!is_new) return answer->second;
        std::map<std::string_view, offset_range> ranges(next.by->offsets.begin(),
                                                        next.by->offsets.end());
        for (const submission* each : submissions(next.by->epoch, next.under))
            ranges.insert(each->offsets.begin(), each->offsets.end());
        for (const auto& [key, signatures] : all_.acks) {
            if (key.under >= next.under || !is_stable(key.epoch, key.under)) continue;
            bool any = false, all = true;
            for (const submission& each : signatures.list()) {
                for (const auto& [input, range] : each.offsets) {
                    if (!ranges.contains(input)) continue;
                    any |= range.generation == ranges.at(input).generation;
                    all &= meets(range, ranges.at(input), true);
                }
            }
            answer->second |= any && all;
        }
        return answer->second;
    }

    /// The plan that governs an epoch, leaving out the successors of this one.
    plan_key plan_at(std::uint64_t epoch) const {
        for (const auto& [key, each] : newest_plans(all_))
            if (key <= under_ && each.what.from <= epoch) return key;
        return {};
    }

    bool is_stable(std::uint64_t epoch, const plan_key& key) const {
        const auto& proof = all_.floor.newest.what;
        bool found = proof && proof->epoch == epoch && proof->plan_id == key.id;
        if (const plan* under = find_plan(all_, key))
            for_each_stable(all_, epoch, key, *under, [&](auto&, auto&) { found = true; });
        return found;
    }

    std::vector<const submission*> submissions(std::uint64_t epoch, const plan_key& key) const {
        std::vector<const submission*> found;
        for (auto at = all_.cells.lower_bound({epoch, key, {}});
             at != all_.cells.end() && at->first.epoch == epoch && at->first.under == key; ++at)
            for (const auto& each : at->second.kept()) found.push_back(&each.what);
        return found;
    }

    std::vector<claim> all_claims(const std::string& input, std::uint64_t epoch,
                                  const plan_key& key) const {
        std::vector<claim> found;
        for (const submission* each : submissions(epoch, key))
            if (each->offsets.contains(input))
                found.push_back({each, key, each->offsets.at(input)});
        return found;
    }

    /// The member's own claims on an input, or else those of the others.
    std::vector<claim> claims(const std::string& input, std::uint64_t epoch, const plan_key& key,
                              const std::string& member) const {
        std::vector<claim> own;
        if (const auto at = all_.cells.find({epoch, key, member}); at != all_.cells.end())
            for (const auto& each : at->second.kept())
                if (each.what.offsets.contains(input))
                    own.push_back({&each.what, key, each.what.offsets.at(input)});
        // Nobody else claims a partition that is itself the member.
        if (!own.empty() || (input == member && key == under_)) return own;
        return all_claims(input, epoch, key);
    }

    const records& all_;
    plan_key under_;
    std::map<std::uint64_t, bool> resumes_; ///< the answers of resumes_stable_epoch, by epoch
};

} // namespace joinery::stream::detail
