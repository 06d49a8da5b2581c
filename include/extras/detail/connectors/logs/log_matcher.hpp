// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "known_log.hpp"
#include "log_reader.hpp"
#include "log_warnings.hpp"
#include "prefix_digests.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <tuple>
#include <vector>

namespace joinery::extras::detail {

/// Decides which known file each of some files with the same first record is a copy of.
///
/// Invariant  of two copies of a known file one is a prefix of the other, and a copy that reaches
///            the bookmark has its digest.
/// Its functions throw as prefix_digests::of does, and can then be called again.
class log_matcher {
public:
    log_matcher(const std::vector<log_copy*>& files, std::map<std::uint64_t, known_log>& logs,
                prefix_digests& digests, log_warnings& warnings)
        : files_(files), logs_(logs), digests_(digests), warnings_(warnings) {}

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
    /// Greater is better: sampled lines in common, whether all bytes were compared, bytes read.
    using evidence = std::tuple<int, bool, std::uint64_t>;
    static constexpr std::uint64_t id_step = cut_bits + 1;
    static constexpr std::uint64_t most_alike = std::uint64_t{1} << 20U;
    static constexpr std::uint64_t first_bytes = std::uint64_t{64} << 10U;

    std::vector<known_log*> candidates(const log_copy& copy) const {
        std::vector<known_log*> found;
        for (auto at = logs_.lower_bound(copy.head);
             at != logs_.end() && at->first - copy.head < most_alike * id_step; ++at)
            found.push_back(&at->second);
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
        for (const auto copies = best->copies; log_copy * other : copies)
            if (!are_alike(copy, *other)) detach(*other);
        attach(copy, *best);
    }
    known_log& best_for(log_copy& copy) {
        const std::vector<known_log*> all = candidates(copy);
        known_log* best = nullptr;
        std::optional<evidence> most;
        for (known_log* each : all) {
            const std::optional<evidence> found = weigh(copy, *each);
            if (found <= most || !fits_among_copies(copy, *each)) continue;
            best = each;
            most = found;
        }
        if (best != nullptr) return *best;
        detach(copy);
        std::uint64_t id = copy.head;
        for (known_log* each : all) {
            if (each->id == id) id += id_step;
            if (each->path == copy.path && each->position > 0 && each->copies.empty())
                warnings_.once(*each, "it differs from what was read, and is read from its start");
        }
        logs_[id].id = id;
        return logs_[id];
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
        if (digests_.of(copy, end).length() == end) return std::nullopt;
        // It is too short for the digest: a file that has the digest decides, if one is left.
        for (const auto* some : {&log.copies, &files_})
            for (log_copy* other : *some) {
                if (!covers(*other, log)) continue;
                if (!are_alike(copy, *other)) return std::nullopt;
                return evidence{*lines, true, end};
            }
        return resembles ? std::optional(evidence{*lines, false, end}) : std::nullopt;
    }

    std::optional<int> agreement(log_copy& copy, const known_log& log) {
        return text_digest::agreement(digests_.of(copy, first_bytes).opening(), log.note.opening);
    }
    // Whether it begins with all that was read.
    bool covers(log_copy& copy, const known_log& log) {
        if (log.note.end == 0) return true;
        return agreement(copy, log) && log.is_read_text(digests_.of(copy, log.note.end));
    }
    bool fits_among_copies(log_copy& copy, const known_log& log) {
        return std::ranges::all_of(log.copies, [&](log_copy* other) {
            return are_alike(copy, *other) || (covers(copy, log) && !covers(*other, log));
        });
    }
    // Whether one is a prefix of the other. All pairs ask for the same ends, which are cached.
    bool are_alike(log_copy& a, log_copy& b) {
        if (&a == &b) return true;
        for (std::uint64_t end = first_bytes;; end *= 16) {
            const text_digest of_a = digests_.of(a, end);
            const text_digest of_b = digests_.of(b, end);
            if (!text_digest::agreement(of_a.opening(), of_b.opening())) return false;
            const std::uint64_t common = (std::min)(of_a.length(), of_b.length());
            if (digests_.of(a, common).value() != digests_.of(b, common).value()) return false;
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
    prefix_digests& digests_;
    log_warnings& warnings_;
};

} // namespace joinery::extras::detail
