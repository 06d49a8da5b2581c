// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "outbox.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

namespace joinery::gossip::detail {

/// A session gives up on its updates, and on its leftovers, once so many were refused (D16).
inline constexpr std::size_t max_refusals = 64;

/// Chooses the unsent updates for each message of a session. It takes the pending ones first, and
/// then retries the refused ones from a random start (D16).
///
/// State      how far each pass over the outbox has come; the size of its next batch.
/// Invariant  a batch has whole updates that are neighbours in the outbox (D9).
class push_schedule {
public:
    using updates = document_outbox::updates;

    struct batch {
        update_range numbers;
        std::size_t count = 0;
    };

    /// It takes the updates that the outbox has now. A message has room for `max_bytes` of deltas.
    /// Updates up to `last_alone` are never joined.
    push_schedule(const document_outbox& outbox, std::size_t max_bytes, std::uint64_t last_alone,
                  std::uint64_t random)
        : max_bytes_(max_bytes), last_alone_(last_alone) {
        if (!outbox.empty()) passes_[0].left.last = outbox.all().back().numbers.last;
        containers::column<std::uint64_t> refused;
        for (const unsent_update& each : outbox.all())
            if (each.is_refused() && each.is_pushed()) refused.push_back(each.numbers.last);
        if (refused.empty()) return;
        const std::uint64_t start = refused[static_cast<std::size_t>(random % refused.size())];
        passes_[1].left = {start, refused.back()};
        passes_[2].left = {refused.front(), start - 1};
    }

    void skip_retries() { passes_[1].left = passes_[2].left = {1, 0}; }

    /// Empty if nothing is due. One of the calls below must follow for any other result.
    updates next(const document_outbox& outbox) {
        if (refusals_ == max_refusals) return {};
        for (current_ = 0; current_ < passes_.size(); ++current_)
            if (const updates found = next_in(passes_[current_], outbox); !found.empty())
                return found;
        return {};
    }

    void on_accepted(const batch& sent) {
        pass& at = passes_[current_];
        at.left.first = sent.numbers.last + 1;
        at.max_count = (std::max)(at.max_count, 2 * sent.count);
    }
    /// Halves the batch. Returns true if it was a single update, which is passed over instead.
    bool on_failed(const batch& sent) {
        pass& at = passes_[current_];
        at.max_count = std::max<std::size_t>(sent.count / 2, 1);
        if (sent.count == 1) at.left.first = sent.numbers.last + 1;
        return sent.count == 1;
    }
    /// The same, for a batch that the server has refused.
    bool on_refused(const batch& sent) {
        if (sent.count == 1) ++refusals_;
        return on_failed(sent);
    }

private:
    struct pass {
        update_status status;
        std::size_t max_count;
        update_range left = {1, 0};
    };

    updates next_in(pass& at, const document_outbox& outbox) const {
        const auto is_due = [&](const unsent_update& each) {
            return each.status == at.status && each.is_pushed();
        };
        updates rest = outbox.within(at.left);
        for (; !rest.empty() && !is_due(rest.front()); rest = rest.subspan(1))
            at.left.first = rest.front().numbers.last + 1;

        std::size_t count = 0;
        std::size_t bytes = 0;
        for (const unsent_update& each : rest) {
            bytes += each.size;
            if (!is_due(each) || count == at.max_count || (count > 0 && bytes > max_bytes_)) break;
            ++count;
            if (each.numbers.last <= last_alone_) break;
        }
        return rest.first(count);
    }

    std::size_t max_bytes_;
    std::uint64_t last_alone_;
    std::array<pass, 3> passes_{{{update_status::pending, SIZE_MAX},
                                 {update_status::refused, 1},
                                 {update_status::refused, 1}}};
    std::size_t current_ = 0; ///< the pass of the last batch
    std::size_t refusals_ = 0;
};

} // namespace joinery::gossip::detail
