// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../merkle/reconciler.hpp"
#include "messages.hpp"
#include "row_index.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

namespace joinery::gossip::detail::sets {

/// The client's search for the documents that differ (rule S11). It asks, and the server answers.
class row_comparison {
public:
    row_comparison(library& documents, const grants& rights, std::uint32_t salt)
        : rows_(documents, rights, salt), session_(documents.draw(), row_index::limits) {
        session_.start(rows_.index());
    }

    bool is_its_turn() const { return is_its_turn_; }
    bool is_done() const { return session_.status() == reconciler::state::done; }

    /// Without frames if it is done. Throws link_failure.
    compare_body next_question() {
        is_its_turn_ = false;
        // Each turn of a long comparison finds hundreds of names.
        if (++turns_ > min_turns + found_ / 16) throw link_failure("the comparison does not end");
        compare_body question;
        if (is_done()) return question;
        add_frames(question);
        if (question.frames.empty()) { // an answer was cut short
            session_.retry(rows_.index());
            add_frames(question);
        }
        expect(!question.frames.empty());
        return question;
    }
    /// Either side has found a document that differs.
    void count_finding() { ++found_; }
    /// Calls f(name) for each differing document that this side has. Throws link_failure.
    template <class F>
    void on_answer(const compare_body& answer, F f) {
        expect(!std::exchange(is_its_turn_, true));
        for (const sync_blob& frame : answer.frames) {
            if (is_done()) break;
            const reconciler::progress progress = session_.receive(rows_.index(), frame.bytes);
            expect(progress.accepted);
            found_ += progress.found.size();
            for (const merkle::difference& each : progress.found) f(rows_.name_of(each.id));
        }
    }

private:
    using reconciler = merkle::reconciler<merkle::keyed_index>;

    static constexpr std::size_t min_turns = 128;

    void add_frames(compare_body& to) {
        while (to.frames.size() < row_index::max_frames) {
            auto frame = session_.poll(rows_.index());
            if (!frame) return;
            to.frames.push_back({std::move(*frame)});
        }
    }

    row_index rows_;
    reconciler session_;
    bool is_its_turn_ = true;
    std::size_t turns_ = 0;
    std::size_t found_ = 0;
};

} // namespace joinery::gossip::detail::sets
