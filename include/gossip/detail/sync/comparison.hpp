// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../merkle/reconciler.hpp"
#include "messages.hpp"
#include "port.hpp"

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The client's Merkle sessions, one for each field that differs.
///
/// State      the sessions that have not ended, and their frames that are not answered yet.
/// Invariant  an entry that differs from start() to the end is found, on one side or the other.
class sync_comparison {
public:
    bool is_done() const { return fields_.empty(); }

    void start(const sync_port& port, std::uint32_t field, std::uint64_t salt,
               const sync_sizes& sizes) {
        // sync_options::max_replies ends a session that makes no progress.
        const merkle::options limits{.frame_limit = sizes.frame_bytes(),
                                     .max_bytes = (std::numeric_limits<std::uint64_t>::max)(),
                                     .max_rounds = (std::numeric_limits<unsigned>::max)()};
        fields_.push_back({field, reconciler(wire::mix(salt, field), limits), std::nullopt});
        fields_.back().session.start(*port.index(field));
    }

    /// Precondition: !is_done().
    containers::column<sync_frame> next_frames(const sync_port& port, const sync_sizes& sizes) {
        if (unanswered_.empty())
            for (compared_field& each : fields_) begin_turn(port, each);
        containers::column<sync_frame> frames;
        std::size_t used = 0;
        for (const sync_frame& each : unanswered_) {
            used += each.frame.size();
            if (used > sizes.share(16) || frames.size() == sync_sizes::max_frames) break;
            frames.push_back(each);
        }
        return frames;
    }

    /// The ids that either side has found. Throws sync_refusal.
    std::vector<crdt::entry_id> receive(const sync_port& port, const sync_reply& reply,
                                        const sync_sizes& sizes) {
        const std::uint64_t answered = reply.compare.answered;
        // Each frame has a budget of steps, so their number must be bounded too.
        const bool has_too_many = reply.compare.frames.size() > sizes.max_reply_frames();
        if (answered == 0 || answered > unanswered_.size() || has_too_many)
            throw sync_refusal{sync_outcome::malformed};
        unanswered_.erase(unanswered_.begin(), unanswered_.begin() + wire::as_size(answered));
        std::vector<crdt::entry_id> found = reply.compare.found;
        for (compared_field& each : fields_)
            for (const auto& [field, frame] : reply.compare.frames) {
                if (field != each.field || each.is_done()) continue;
                const auto progress = each.session.receive(each.index(port), frame.bytes);
                const bool is_alive =
                    progress.status == reconciler::state::running || each.is_done();
                if (!progress.accepted || !is_alive) throw sync_refusal{sync_outcome::malformed};
                for (const merkle::difference& entry : progress.found) found.push_back(entry.id);
            }
        fields_.erase_if([](const compared_field& each) { return each.is_done(); });
        return found;
    }

private:
    using reconciler = merkle::reconciler<merkle::keyed_index>;

    struct compared_field {
        std::uint32_t field;
        reconciler session;
        std::optional<merkle::keyed_index> snapshot;

        bool is_done() const { return session.status() == reconciler::state::done; }
        const merkle::keyed_index& index(const sync_port& port) const {
            return snapshot ? *snapshot : *port.index(field);
        }
    };

    void begin_turn(const sync_port& port, compared_field& each) {
        // A range that changes between request and reply is compared again. So that a local writer
        // cannot prolong that for ever, a long session goes on with a copy of the index.
        if (each.session.turns() >= 3 && !each.snapshot) each.snapshot = *port.index(each.field);
        const merkle::keyed_index& index = each.index(port);
        auto frame = each.session.poll(index);
        if (!frame) { // an answer was cut short
            each.session.retry(index);
            frame = each.session.poll(index);
        }
        for (; frame; frame = each.session.poll(index))
            unanswered_.push_back({each.field, {std::move(*frame)}});
    }

    containers::column<compared_field> fields_;
    containers::column<sync_frame> unanswered_;
};

} // namespace joinery::gossip::detail
