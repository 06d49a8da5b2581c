// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../merkle/survey.hpp"
#include "../engine_parts.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Finds out when this state has what a member had, although both keep changing.
///
/// State      a survey for each field that is not settled, the one to be asked next first.
/// Cost       two questions an interval; a busy member answers four.
template <class = void> // so that only a program with an engine compiles it
class comparison {
public:
    enum class outcome : std::uint8_t { running, complete, given_up };

    comparison(engine_parts& core, state_port& state, const member& with) : with_(with.number) {
        for (const std::uint32_t id : state.fields())
            if (!entry_transfer<>::is_left_out(core.with(state), with, id))
                fields_.push_back({id, survey(core.peers.chance().next()), 0, 0});
    }
    member_id partner() const { return with_; }

    void hear(const state_port& state, const reply_message& reply) {
        for (field& each : fields_) {
            if (each.id != reply.field || !each.asking.receive(*state.index(each.id), reply.frame))
                continue;
            each.unanswered = 0;
            answered_ = true;
        }
    }

    /// To be called once an interval.
    outcome go_on(engine_parts& core, state_port& state) {
        peer_table& peers = core.peers;
        member* other = peers.find(with_);
        if (other == nullptr) return outcome::given_up;
        if (!core.repair.demand_index(core.with(state))) return outcome::running;
        // Another version of the program does not answer for a field that it lacks.
        const bool may_lack = answered_ && other->schema != peers.members.self.schema;
        std::erase_if(fields_, [&](const field& each) {
            return each.asking.done() || (may_lack && each.unanswered == patience);
        });
        if (fields_.empty()) return outcome::complete;
        const std::uint64_t repaired = peers.stats.entries_repaired;
        if (std::exchange(repaired_, repaired) != repaired || peers.blobs.is_receiving()) vain_ = 0;
        for (auto left = std::min<std::size_t>(2, fields_.size()); left > 0; --left) {
            field& next = fields_.front();
            if (next.unanswered++ == patience) return outcome::given_up;
            // The member may have an entry that cannot come here; another one may not.
            if (next.asking.waits() && ++vain_ > max_vain) return outcome::given_up;
            if (next.asking.waits() && ++next.waited % 2 == 0) repair(core, state, *other, next.id);
            const auto frame = next.asking.question(peers.room() - question_message::overhead);
            ++peers.stats.session_frames;
            peers.send(*other, question_message{next.id, frame}, traffic_class::bulk);
            std::rotate(fields_.begin(), fields_.begin() + 1, fields_.end());
        }
        return outcome::running;
    }

private:
    using survey = merkle::survey<merkle::keyed_index>;
    static constexpr unsigned patience = 16; ///< questions in a row without an answer
    static constexpr unsigned max_vain = 64; ///< answers in a row that no repair follows

    struct field {
        std::uint32_t id = 0;
        survey asking;
        unsigned unanswered = 0;
        unsigned waited = 0;
    };

    /// A busy member seldom begins a repair, so this side does: as if the member had named a root
    /// that differs.
    static void repair(engine_parts& core, state_port& state, member& with, std::uint32_t id) {
        fields_message differs;
        differs.fields.push_back(
            {id, ~merkle::truncated(state.index(id)->root(), differs.salt), 0});
        core.repair.handle(core.with(state), with, differs);
    }

    member_id with_;
    bool answered_ = false;
    std::uint64_t repaired_ = 0; ///< entries, at the last turn
    unsigned vain_ = 0;
    std::vector<field> fields_;
};

} // namespace joinery::gossip::detail
