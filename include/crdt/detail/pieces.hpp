// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/column.hpp"
#include "../../wire/codec.hpp"
#include "../../wire/fields.hpp"
#include "entries/short_form.hpp"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

/// How far a state has been cut into pieces; see next_piece.
///
/// State      for each container that the last piece ended in, where it goes on; the outermost
///            last. These are keys and dots, not addresses, so the state may change meanwhile.
class piece_cursor {
public:
    /// Whether the last piece has been cut.
    bool done() const { return done_; }

    void begin_piece(std::size_t entries) {
        room_ = (std::max)(entries, std::size_t{1});
        paused_ = false;
    }

    /// Any bytes are a safe cursor: a container that cannot read its place begins anew.
    void write(wire::writer& w) const {
        for (const place& each : places_) {
            const std::size_t start = w.begin_sized();
            each.write(w, each.value.get());
            w.end_sized(start);
        }
    }
    void read(wire::reader& r) {
        *this = {};
        was_received_ = true;
        while (r.ok() && r.left() != 0) {
            const auto encoded = r.raw(r.length());
            places_.push_back(
                {std::make_shared<const encoded_place>(encoded.begin(), encoded.end()),
                 write_received, true});
        }
    }
    bool was_received() const { return was_received_; }
    /// At the greatest key of a sorted container; nothing for an empty one, or another type.
    template <class S>
    static std::optional<piece_cursor> at_last_key(const S& s) {
        piece_cursor at;
        at.begin_piece(1);
        at.seeks_last_ = true;
        s.next_piece(at);
        if (at.seeks_last_) return std::nullopt;
        return at;
    }

    // For containers. Each calls resume() first, and pause() last if it has more.

    /// Where this container goes on; null at its beginning.
    template <class Place>
    std::shared_ptr<const Place> resume() {
        if (places_.empty()) return nullptr;
        const place last = std::move(places_.back());
        places_.pop_back();
        if (!last.is_encoded) return std::static_pointer_cast<const Place>(last.value);
        auto decoded = std::make_shared<Place>();
        const auto& encoded = *static_cast<const encoded_place*>(last.value.get());
        return wire::decode_nested(encoded, *decoded, {.max_memory = 0}) ? decoded : nullptr;
    }
    /// The value that the last piece ended in is gone.
    void skip_inner() { places_.clear(); }
    template <class Place>
    void pause(const Place& at) {
        const auto write_place = [](wire::writer& w, const void* value) {
            wire::put(w, *static_cast<const Place*>(value));
        };
        places_.push_back({std::make_shared<const Place>(at), write_place});
        paused_ = true;
    }
    /// If so, a sorted container cuts nothing, and calls pause_at_last() unless it is empty.
    bool seeks_last() const { return seeks_last_; }
    template <class Key>
    void pause_at_last(const Key& last) {
        pause(last);
        seeks_last_ = false;
    }
    /// Whether the piece has ended inside the value that was cut last, or before it.
    bool paused() const { return paused_; }
    /// How many more entries the piece takes.
    std::size_t room() const { return room_; }
    /// An entry counts once more for every 64 bytes.
    void take(std::size_t bytes) { room_ -= (std::min)(room_, 1 + bytes / 64); }

private:
    template <class S>
    friend S next_piece_of(const S& s, piece_cursor& at);
    template <class S>
    friend S next_piece(const S& s, piece_cursor& at, std::size_t entries);

    using encoded_place = std::vector<std::byte>;
    struct place {
        std::shared_ptr<const void> value; ///< a container's own type, or bytes that were read
        void (*write)(wire::writer&, const void* value);
        bool is_encoded = false;
    };

    static void write_received(wire::writer& w, const void* value) {
        w.raw(*static_cast<const encoded_place*>(value));
    }

    containers::column<place> places_;
    std::size_t room_ = 0;
    bool paused_ = false;
    bool done_ = false;
    bool seeks_last_ = false;
    bool was_received_ = false;
};

/// Whether a value may be divided among pieces.
template <class S>
concept has_pieces = wire::reflected<S> || requires(const S& s, piece_cursor& at) {
    { s.next_piece(at) } -> std::same_as<S>;
};

/// What of a value, which lies in the state, belongs to the piece that is being cut.
template <class S>
S next_piece_of(const S& s, piece_cursor& at) {
    if (at.room_ == 0) {
        at.paused_ = true;
        return S{};
    }
    if constexpr (wire::reflected<S>) {
        S piece{};
        const auto first = at.resume<std::size_t>();
        std::size_t number = 0;
        wire::for_each_field<S>([&]<class Field>(Field) {
            if (!at.paused() && (!first || number >= *first)) {
                Field::get(piece) = next_piece_of(Field::get(s), at);
                if (at.paused()) at.pause(number);
            }
            ++number;
        });
        return piece;
    } else if constexpr (has_pieces<S>) {
        return s.next_piece(at);
    } else {
        at.take(nested_size(s));
        return s;
    }
}

/// The next piece of a state, of about so many entries, in O(piece + log n); it may be bottom. A
/// type without a member next_piece(cursor) is not divided. The state may grow between two calls:
/// each piece is a delta of the state as it is then, and the join of all has all that the state
/// had at the first call. If it throws, the cursor is as before. Precondition: !at.done().
template <class S>
S next_piece(const S& s, piece_cursor& at, std::size_t entries) {
    piece_cursor next = at;
    next.begin_piece(entries);
    S piece = next_piece_of(s, next);
    next.done_ = !next.paused_;
    at = std::move(next);
    return piece;
}

} // namespace joinery::crdt::detail
