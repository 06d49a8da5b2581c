// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../crdt/support/rich_buffer.hpp"
#include "../../crdt/support/rich_text_steps.hpp"

#include <crdt/undo_history.hpp>
#include <gossip/sync.hpp>
#include <gossip/text_at.hpp>

#include <cstddef>
#include <functional>
#include <string>

// A state with rich texts, its edits, and editors that follow it.
namespace rich_boards {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace testing = joinery::testing;
namespace wire = joinery::wire;
using crdt::replica_id;
using crdt::rich_text;
using testing::marked_up;
using testing::rich_card;

struct board {
    BOOST_HANA_DEFINE_STRUCT(board, (rich_text, title), (testing::rich_texts, notes),
                             (testing::rich_cards, cards));
    bool operator==(const board&) const = default;
};
using document = gossip::document<board>;
using history = crdt::undo_history<board>;
using changes = gossip::changes<board>;

/// All updates have this one type, which saves compile time.
using edit = std::function<void(changes&)>;
/// One call of a mutator.
using text_edit = std::function<rich_text(rich_text&, replica_id)>;

inline text_edit typing(std::size_t at, const std::string& letters) {
    return [=](rich_text& text, replica_id id) { return text.insert(id, at, letters); };
}
inline text_edit marking(std::size_t at, std::size_t n, const std::string& name) {
    return [=](rich_text& text, replica_id id) { return text.mark(id, at, n, name); };
}
inline text_edit unmarking(std::size_t at, std::size_t n, const std::string& name) {
    return [=](rich_text& text, replica_id id) { return text.unmark(id, at, n, name); };
}

inline edit on_title(const text_edit& f) {
    return [=](changes& change) { change(&board::title, f); };
}
inline edit on_note(const std::string& key, const text_edit& f) {
    return [=](changes& change) {
        change(&board::notes, [&](auto& all, replica_id id) { return all.update(id, key, f); });
    };
}
inline edit on_card(const std::string& key, const text_edit& f) {
    return [=](changes& change) {
        change(&board::cards, [&](auto& all, replica_id id) {
            return all.update(id, key, &rich_card::description, f);
        });
    };
}
inline edit erasing_card(const std::string& key) {
    return [=](changes& change) {
        change(&board::cards, [&](auto& all, replica_id id) { return all.erase(id, key); });
    };
}
inline edit random_edit(testing::rng& random) {
    return [&random](changes& change) {
        const auto step = [&]<class Field>(Field& field, replica_id id) {
            return testing::random_step<Field>{}(field, id, random);
        };
        switch (random.below(3)) {
            case 0: change(&board::title, step); break;
            case 1: change(&board::notes, step); break;
            default: change(&board::cards, step);
        }
    };
}

inline rich_text description_in(const board& state, const std::string& key) {
    return state.cards.find(key).value_or(rich_card{}).description;
}

/// Follows one text by the splices and spans of a watch.
struct editor {
    testing::rich_buffer buffer;
    std::string origins; ///< a letter for each call: l if it is local, or else r
    int resyncs = 0;
    gossip::watch_handle handle;

    void follow(auto& source, const auto& text, std::size_t max_backlog = 1'000'000) {
        const std::function<void(const gossip::text_change&)> on_change =
            std::bind_front(&editor::apply, this);
        handle = source.watch(
            text, on_change,
            {.initial = true, .max_backlog = max_backlog, .on_resync = [this] { ++resyncs; }});
    }
    void apply(const gossip::text_change& change) {
        for (const crdt::splice& each : change.splices) buffer.apply(each);
        for (const crdt::text_span& each : change.spans) buffer.apply(each);
        origins += change.is_local ? 'l' : 'r';
    }
};

inline auto card_at(const std::string& key) {
    return gossip::text_at<crdt::bytes>(&board::cards, key, &rich_card::description);
}

/// An editor each for the title, for the note 7 and for the card 7.
struct editors {
    editor title, note, card;

    void follow(auto& source, std::size_t max_backlog = 1'000'000) {
        title.follow(source, gossip::text_at<crdt::bytes>(&board::title), max_backlog);
        note.follow(source, gossip::text_at<crdt::bytes>(&board::notes, "7"), max_backlog);
        card.follow(source, card_at("7"), max_backlog);
    }
    bool show(const board& state) const {
        const crdt::rich_text_content* const found = state.notes.find("7");
        return title.buffer.shows(state.title) &&
               (found != nullptr ? note.buffer.shows(*found) : note.buffer.shows(rich_text())) &&
               card.buffer.shows(description_in(state, "7"));
    }
    int resyncs() const { return title.resyncs + note.resyncs + card.resyncs; }
};

} // namespace rich_boards
