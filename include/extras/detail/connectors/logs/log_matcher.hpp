// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "known_log.hpp"
#include "log_kinship.hpp"
#include "log_reader.hpp"
#include "log_warnings.hpp"
#include "prefix_digests.hpp"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Decides which known file each of some files with the same first record is a copy of.
///
/// Invariant  of two copies of a known file one is a prefix of the other, and a copy that reaches
///            the bookmark has its digest. Their paths allow them to be copies.
/// Its functions throw as prefix_digests::of does, and can then be called again.
class log_matcher {
public:
    log_matcher(const std::vector<log_copy*>& files, std::map<std::uint64_t, known_log>& logs,
                const std::vector<known_log*>& early_gaps, prefix_digests& digests,
                log_kinship& kinship, log_warnings& warnings)
        : files_(files),
          logs_(logs),
          early_gaps_(early_gaps),
          digests_(digests),
          kinship_(kinship),
          warnings_(warnings) {}

    /// The known files with a gap among their first bytes, whose first record no file has.
    static std::vector<known_log*>
    with_lost_head(std::map<std::uint64_t, known_log>& logs,
                   const std::map<std::uint64_t, std::vector<log_copy*>>& by_head) {
        std::vector<known_log*> found;
        for (auto& [id, log] : logs) {
            if (!log.has_early_gap()) continue;
            const auto next = by_head.upper_bound(id);
            if (next == by_head.begin() || id - std::prev(next)->first >= most_alike * id_step)
                found.push_back(&log);
        }
        return found;
    }

    void match_all() {
        if (files_.size() == 1 && assume(*files_.front())) return;
        for (log_copy* each : files_)
            if (each->is_assumed) each->is_matched = each->is_assumed = false;
        // A match can displace a file that was matched before.
        while (!std::ranges::all_of(files_, &log_copy::is_matched))
            for (log_copy* each : files_)
                if (!each->is_matched) match(*each);
    }

private:
    using relation = log_kinship::relation;
    /// Greater is better: sampled lines in common, whether all bytes were compared, bytes read.
    using evidence = std::tuple<int, bool, std::uint64_t>;
    static constexpr std::uint64_t first_bytes = std::uint64_t{64} << 10U;

    std::vector<known_log*> candidates(const log_copy& copy) const {
        std::vector<known_log*> found;
        for (auto at = logs_.lower_bound(copy.head);
             at != logs_.end() && at->first - copy.head < most_alike * id_step; ++at)
            found.push_back(&at->second);
        return found;
    }
    // Text in place of a gap behind a header changes the first record, and with it the head.
    std::vector<known_log*> with_filled(std::vector<known_log*> found, log_copy& copy) {
        for (known_log* each : early_gaps_)
            if (std::ranges::count(found, each) == 0 && covers(copy, *each)) found.push_back(each);
        return found;
    }
    // So that a start does not wait until all old files are compared.
    bool assume(log_copy& copy) {
        const std::vector<known_log*> all = candidates(copy);
        if (all.size() != 1) return false;
        known_log& log = *all.front();
        copy.is_assumed =
            log.is_closed && log.position == log.note.end && copy.seems_to_end_at(log.position);
        if (copy.is_assumed) attach(copy, log);
        return copy.is_assumed;
    }

    void match(log_copy& copy) {
        known_log* best = copy.id == 0 ? nullptr : &logs_.at(copy.id);
        if (best == nullptr || !covers(copy, *best) || !fits_among_copies(copy, *best))
            best = &best_for(copy);
        for (const auto copies = best->copies; log_copy* other : copies)
            if (!are_copies(copy, *other, *best)) detach(*other);
        attach(copy, *best);
    }
    known_log& best_for(log_copy& copy) {
        const std::vector<known_log*> all = candidates(copy);
        known_log* best = nullptr;
        std::pair<std::optional<evidence>, relation> most;
        const bool has_own = std::ranges::any_of(all, [&](const known_log* each) {
            return each->note.end > 0 && kinship_.between(copy, *each) == relation::own &&
                   covers(copy, *each);
        });
        for (known_log* each : with_filled(all, copy)) {
            const relation kin = kinship_.between(copy, *each);
            if (kin == relation::foreign && kinship_.is_strict()) continue;
            if (has_own && kin < relation::kin) continue;
            // Only all that was read of it shows that a file of another log was renamed.
            const bool is_other = has_own ? kin != relation::own : kin == relation::foreign;
            if (is_other && !covers(copy, *each)) continue;
            const std::pair found{weigh(copy, *each), kin};
            if (!found.first || found <= most || !fits_among_copies(copy, *each)) continue;
            best = each;
            most = found;
        }
        if (best != nullptr) {
            best->is_claimed = most.second < relation::kin && best->note.end > 0;
            return *best;
        }
        detach(copy);
        std::uint64_t id = copy.head;
        for (known_log* each : all) {
            if (each->id == id) id += id_step;
            if (each->path == copy.path && each->position > 0 && each->copies.empty())
                warnings_.once(*each, "it differs from what was read, and is read from its start");
        }
        warn_if_alike(copy, all);
        logs_[id].id = id;
        return logs_[id];
    }
    void warn_if_alike(log_copy& copy, const std::vector<known_log*>& others) {
        if (!kinship_.guesses()) return;
        for (const known_log* each : others) {
            if (each->copies.empty() || !are_alike(copy, *each->copies.front(), *each)) continue;
            return warnings_.lasting(copy.path + ": it has the same lines as " +
                                     each->copies.front()->path +
                                     ", but is of another log, so both count; if it is a copy, set "
                                     "logs_options::copies");
        }
    }
    std::optional<evidence> weigh(log_copy& copy, const known_log& log) {
        const std::uint64_t end = log.note.end;
        const bool resembles =
            log.sample.starts_with(copy.sample) || copy.sample.starts_with(log.sample);
        if (end == 0)
            return resembles || !log.copies.empty() ? std::optional(evidence{}) : std::nullopt;
        const std::optional<int> lines = agreement(copy, log);
        if (!lines) return std::nullopt;
        if (covers(copy, log)) return evidence{*lines, true, end};
        if (digests_.of(copy, end, log.gaps).length() == end) return std::nullopt;
        // It is too short for the digest: a file that has the digest decides, if one is left.
        for (const auto* some : {&log.copies, &files_})
            for (log_copy* other : *some) {
                if (!covers(*other, log)) continue;
                if (!are_alike(copy, *other, log)) return std::nullopt;
                return evidence{*lines, true, end};
            }
        return resembles ? std::optional(evidence{*lines, false, end}) : std::nullopt;
    }

    std::optional<int> agreement(log_copy& copy, const known_log& log) {
        return text_digest::agreement(digests_.of(copy, first_bytes, log.gaps).opening(),
                                      log.note.opening);
    }
    // Whether it begins with all that was read.
    bool covers(log_copy& copy, const known_log& log) {
        if (log.note.end == 0) return true;
        return agreement(copy, log) && log.is_read_text(digests_.of(copy, log.note.end, log.gaps));
    }
    bool fits_among_copies(log_copy& copy, const known_log& log) {
        return std::ranges::all_of(log.copies, [&](log_copy* other) {
            if (are_copies(copy, *other, log)) return true;
            return covers(copy, log) && (!covers(*other, log) || kinship_.between(copy, log) >
                                                                     kinship_.between(*other, log));
        });
    }
    bool are_copies(log_copy& a, log_copy& b, const known_log& log) {
        return kinship_.may_be_copies(a, b) && are_alike(a, b, log);
    }
    // Whether one is a prefix of the other. All pairs ask for the same ends, which are cached.
    bool are_alike(log_copy& a, log_copy& b, const known_log& log) {
        if (&a == &b) return true;
        const auto digest = [&](log_copy& of, std::uint64_t end) {
            return digests_.of(of, end, log.gaps);
        };
        for (std::uint64_t end = first_bytes;; end *= 16) {
            const text_digest of_a = digest(a, end);
            const text_digest of_b = digest(b, end);
            if (!text_digest::agreement(of_a.opening(), of_b.opening())) return false;
            const std::uint64_t common = (std::min)(of_a.length(), of_b.length());
            if (digest(a, common).value() != digest(b, common).value()) return false;
            if (common < end) return true;
        }
    }

    void attach(log_copy& copy, known_log& log) {
        if (copy.id != log.id) {
            detach(copy);
            log.copies.push_back(&copy);
        }
        copy.id = log.id;
        copy.is_matched = true;
    }
    void detach(log_copy& copy) {
        if (copy.id == 0) return;
        known_log& log = logs_.at(copy.id);
        std::erase(log.copies, &copy);
        log.owed_until = 0;
        copy.unmatch();
    }

    const std::vector<log_copy*>& files_;
    std::map<std::uint64_t, known_log>& logs_;
    const std::vector<known_log*>& early_gaps_; ///< see with_lost_head
    prefix_digests& digests_;
    log_kinship& kinship_;
    log_warnings& warnings_;
};

} // namespace joinery::extras::detail
