// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/column.hpp"
#include "../containers/function_ref.hpp"
#include "../wire/codec.hpp"
#include "../wire/hash.hpp"
#include "../wire/mac.hpp"
#include "detail/bulk.hpp"
#include "detail/entries/key_trail.hpp"
#include "detail/entries/known_keys.hpp"
#include "detail/pieces.hpp"
#include "detail/shared/footprint.hpp"
#include "detail/value/bottom.hpp"
#include "id_set.hpp"
#include "lattice.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

namespace joinery::crdt {

namespace detail {

/// Whether a type has dots to ask for in a repair; a container says so by `causal`.
template <class S>
constexpr bool is_causal() {
    if constexpr (wire::reflected<S>) {
        bool any = false;
        wire::for_each_field<S>([&]<class Field>(Field) {
            any = any || is_causal<typename Field::template type<S>>();
        });
        return any;
    } else if constexpr (requires { S::causal; }) {
        return S::causal;
    } else {
        return requires(const S& s, entry_id path, const id_set& ids) { s.held(path, ids); };
    }
}

template <class Write>
wire::digest version_of(Write write) {
    wire::writer w;
    write(w);
    return wire::content_digest(w.bytes());
}

/// The version of a value that is one entry; zero for bottom, which is none.
template <class S>
wire::digest whole_version(const S& s) {
    if constexpr (has_short_form<S>)
        if (short_bytes bytes; const std::size_t n = s.write_short(bytes))
            return wire::content_digest({bytes.data(), n});
    if constexpr (wire::native<S> && wire::detail::has_brief_form<S>)
        if (wire::detail::brief_writer out; wire::detail::write_brief(out, s))
            return wire::content_digest(out.bytes());
    return crdt::is_bottom(s) ? wire::digest{}
                              : version_of([&](wire::writer& w) { wire::put(w, s); });
}

using entry_function = containers::function_ref<void(entry_id, const wire::digest&)>;

template <class S>
concept has_entries =
    requires(const S& s, entry_id path, entry_function& f) { s.for_each_entry(path, f); };

/// Whether split() may make several parts of a value.
template <class S>
concept splits = wire::reflected<S> || requires(const S& s, containers::function_ref<void(S)>& f) {
    s.split(std::size_t{}, f);
};

/// A visitor of entries that is told in which fields of structs they lie. Those of structs inside
/// of a container's values it is told only if the container names their type as `fields_of`; then
/// map_values(f) is the container of f(key, value), and `own_entries` says whether it has entries
/// beside those of its values.
template <class F>
concept field_visitor = requires(F& f, std::uint32_t id) { f.leave(f.enter(id)); };

template <class F, class Visit>
void visit_field(F& f, std::uint32_t id, Visit visit) {
    if constexpr (field_visitor<F>) {
        const auto outer = f.enter(id);
        visit();
        f.leave(outer);
    } else {
        visit();
    }
}

/// The same visitor, told of no fields.
template <class F>
struct plain_visitor {
    F& f;
    key_trail* trail() { return trail_of(f); }
    void operator()(entry_id id, const wire::digest& version) { f(id, version); }
    void operator()(entry_id id, const wire::digest& old, const wire::digest& now) {
        f(id, old, now);
    }
};

/// The same visitor, told that entries are gone.
template <class F>
struct removal_visitor {
    F& f;
    std::uint32_t enter(std::uint32_t id)
        requires field_visitor<F>
    {
        return f.enter(id);
    }
    void leave(std::uint32_t outer)
        requires field_visitor<F>
    {
        f.leave(outer);
    }
    void operator()(entry_id id, const wire::digest& version) { f(id, version, wire::digest{}); }
};

template <class S, class F, class Visit>
void visit_container(F& f, Visit visit) {
    const hidden_keys unused(locating<S> ? nullptr : trail_of(f));
    if constexpr (field_visitor<F> && !requires { typename S::fields_of; }) {
        plain_visitor<F> plain{f};
        visit(plain);
    } else {
        visit(f);
    }
}

struct for_each_entry_fn {
    template <class S, class F>
    void operator()(const S& s, F&& f, entry_id path = 0) const {
        if constexpr (wire::reflected<S>) {
            wire::for_each_field<S>([&]<class Field>(Field) {
                visit_field(f, Field::wire_id,
                            [&] { (*this)(Field::get(s), f, wire::mix(path, Field::wire_id)); });
            });
        } else if constexpr (requires { s.for_each_entry(path, f); }) {
            visit_container<S>(f, [&](auto& told) { s.for_each_entry(path, told); });
        } else if (!crdt::is_bottom(s)) {
            f(path, whole_version(s));
        }
    }
};

struct touched_fn {
    template <class S, class F>
    void operator()(const S& s, const S& delta, F&& f, entry_id path = 0) const {
        if constexpr (wire::reflected<S>) {
            wire::for_each_field<S>([&]<class Field>(Field) {
                visit_field(f, Field::wire_id, [&] {
                    (*this)(Field::get(s), Field::get(delta), f, wire::mix(path, Field::wire_id));
                });
            });
        } else if constexpr (requires { s.touched(delta, path, f); }) {
            visit_container<S>(f, [&](auto& told) { s.touched(delta, path, told); });
        } else if (!crdt::is_bottom(delta)) {
            for_each_entry_fn{}(s, f, path);
        }
    }
};

struct removes_fn {
    template <class S>
    bool operator()(const S& s) const {
        bool any = false;
        if constexpr (wire::reflected<S>) {
            wire::for_each_field<S>(
                [&]<class Field>(Field) { any = any || (*this)(Field::get(s)); });
        } else if constexpr (requires { s.removes(); }) {
            any = s.removes();
        }
        return any;
    }
};

struct cancelled_fn {
    template <class S, class F>
    bool operator()(const S& s, const S& delta, F&& f, entry_id path = 0) const {
        if constexpr (wire::reflected<S>) {
            bool all = true;
            wire::for_each_field<S>([&]<class Field>(Field) {
                visit_field(f, Field::wire_id, [&] {
                    all = (*this)(Field::get(s), Field::get(delta), f,
                                  wire::mix(path, Field::wire_id)) &&
                          all;
                });
            });
            return all;
        } else if constexpr (requires { s.cancelled(delta, path, f); }) {
            bool all = true;
            visit_container<S>(f, [&](auto& told) { all = s.cancelled(delta, path, told); });
            return all;
        } else {
            return !removes_fn{}(delta);
        }
    }
};

struct changes_fn {
    template <class S, class F>
    void operator()(const S& s, const S& delta, F&& f, entry_id path = 0) const {
        if constexpr (wire::reflected<S>) {
            wire::for_each_field<S>([&]<class Field>(Field) {
                visit_field(f, Field::wire_id, [&] {
                    (*this)(Field::get(s), Field::get(delta), f, wire::mix(path, Field::wire_id));
                });
            });
        } else if constexpr (requires { s.changes(delta, path, f); }) {
            visit_container<S>(f, [&](auto& told) { s.changes(delta, path, told); });
        } else if constexpr (!has_entries<S>) {
            S joined = s;
            if (!merge_fn{}(joined, delta)) return;
            const wire::digest old = whole_version(s), now = whole_version(joined);
            if (old != now) f(path, old, now);
        } else {
            S joined = s;
            if (!merge_fn{}(joined, delta)) return;
            std::map<entry_id, std::pair<wire::digest, wire::digest>> versions;
            for_each_entry_fn{}(
                s, [&](entry_id id, const wire::digest& v) { versions[id].first += v; }, path);
            for_each_entry_fn{}(
                joined, [&](entry_id id, const wire::digest& v) { versions[id].second += v; },
                path);
            for (const auto& [id, version] : versions)
                if (version.first != version.second) f(id, version.first, version.second);
        }
    }
};

struct fragment_fn {
    template <class S>
    S operator()(const S& s, const id_set& ids, entry_id path = 0) const {
        if constexpr (wire::reflected<S>) {
            S part{};
            wire::for_each_field<S>([&]<class Field>(Field) {
                Field::get(part) = (*this)(Field::get(s), ids, wire::mix(path, Field::wire_id));
            });
            return part;
        } else if constexpr (requires { s.fragment(path, ids); }) {
            return s.fragment(path, known_keys::for_container<S>(ids));
        } else {
            return ids.contains(path) ? s : S{};
        }
    }
};

struct held_fn {
    template <class S>
    S operator()(const S& s, const id_set& ids, entry_id path = 0) const {
        S part{};
        if constexpr (wire::reflected<S>) {
            wire::for_each_field<S>([&]<class Field>(Field) {
                Field::get(part) = (*this)(Field::get(s), ids, wire::mix(path, Field::wire_id));
            });
        } else if constexpr (requires { s.held(path, ids); }) {
            part = s.held(path, known_keys::for_container<S>(ids));
        }
        return part;
    }
};

struct answer_fn {
    template <class S>
    S operator()(const S& s, const id_set& ids, const S& asked, entry_id path = 0) const {
        if constexpr (wire::reflected<S>) {
            S part{};
            wire::for_each_field<S>([&]<class Field>(Field) {
                Field::get(part) =
                    (*this)(Field::get(s), ids, Field::get(asked), wire::mix(path, Field::wire_id));
            });
            return part;
        } else if constexpr (requires { s.answer(path, ids, asked); }) {
            return s.answer(path, known_keys::for_container<S>(ids), asked);
        } else {
            return fragment_fn{}(s, ids, path);
        }
    }
};

struct context_fn {
    template <class S>
    S operator()(const S& s) const {
        S part{};
        if constexpr (wire::reflected<S>) {
            wire::for_each_field<S>(
                [&]<class Field>(Field) { Field::get(part) = (*this)(Field::get(s)); });
        } else if constexpr (requires { s.context_part(); }) {
            part = s.context_part();
        }
        return part;
    }
};

struct absorb_fn {
    template <class S>
    bool operator()(S& s, const S& context, report* found = nullptr) const {
        const S lacking = difference_fn{}(context, context_fn{}(s));
        return found == nullptr ? merge_fn{}(s, lacking) : merge_fn{}(s, lacking, *found);
    }
};

struct split_fn {
    /// A struct's field costs its id, its length and the field count beside its own bytes.
    static constexpr std::size_t field_overhead = 12;

    template <class S, class F>
    void operator()(const S& s, std::size_t max_bytes, F&& f) const {
        if constexpr (wire::reflected<S>) {
            const auto room = max_bytes > field_overhead ? max_bytes - field_overhead : 0;
            wire::for_each_field<S>([&]<class Field>(Field) {
                (*this)(Field::get(s), room, [&]<class Part>(Part&& part) {
                    S lifted{};
                    Field::get(lifted) = std::forward<Part>(part);
// g++ 16 takes the empty std::optional in a map of the moved struct for one with a value.
#ifndef __clang__
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wmaybe-uninitialized"
#endif
                    f(std::move(lifted));
#ifndef __clang__
#pragma GCC diagnostic pop
#endif
                });
            });
        } else if constexpr (requires { s.split(max_bytes, f); }) {
            s.split(max_bytes, f);
        } else if (!crdt::is_bottom(s)) {
            f(S(s));
        }
    }
};

struct max_stamp_fn {
    template <class S>
    stamp_t operator()(const S& s) const {
        stamp_t greatest = 0;
        if constexpr (wire::reflected<S>) {
            wire::for_each_field<S>([&]<class Field>(Field) {
                greatest = (std::max)(greatest, (*this)(Field::get(s)));
            });
        } else if constexpr (requires { s.max_stamp(); }) {
            greatest = s.max_stamp();
        }
        return greatest;
    }
};

struct renamed_fn {
    template <class S>
    S operator()(const S& delta, const S& before, replica_id from, replica_id to) const {
        if constexpr (wire::reflected<S>) {
            S moved{};
            wire::for_each_field<S>([&]<class Field>(Field) {
                Field::get(moved) = (*this)(Field::get(delta), Field::get(before), from, to);
            });
            return moved;
        } else if constexpr (requires { delta.renamed(before, from, to); }) {
            return delta.renamed(before, from, to);
        } else {
            return delta;
        }
    }
};

} // namespace detail

/// Calls f(entry_id, version) for each entry; the version digests value *and* causality.
inline constexpr detail::for_each_entry_fn for_each_entry{};
/// The entries of s that δ names, in O(|δ|), each once with its whole version. After a δ that takes
/// nothing away, these are the entries that it may have changed.
inline constexpr detail::touched_fn touched{};
/// Asked after a mutator, with the δ that it returned: calls f(entry_id, version) for the entries
/// of s that it took dots from and that `touched` does not name, in O(|δ|); a zero version is no
/// entry. False if δ does not know them all, because it is not as the mutator returned it, or took
/// much.
inline constexpr detail::cancelled_fn cancelled{};
/// Calls f(entry_id, old version, new version) for each entry that merging δ into s would change,
/// in O(|δ|); a zero version is no entry. Asked before the merge: afterwards, an entry that lost
/// some of its dots can no longer be found from δ. The default compares all entries.
inline constexpr detail::changes_fn changes{};
/// The entries under `ids`, claiming only the dots they hold.
inline constexpr detail::fragment_fn fragment{};
/// A repair's question: the dots held under `ids`, without payloads. Bottom for non-causal types.
/// It must never be merged: it would read as a removal.
inline constexpr detail::held_fn held{};
/// A repair's answer: the fragment, plus those of the asked dots that s knows and holds no longer.
inline constexpr detail::answer_fn answer{};
/// The causal contexts alone. Merging them would read as a removal of everything: see absorb.
inline constexpr detail::context_fn context{};
/// Learns the dots of a peer's context (or of a part of it) and cancels nothing; true if s grew.
/// Precondition: s has the live entries of the state that the context was taken from. A causal
/// type must bring its own `difference`.
inline constexpr detail::absorb_fn absorb{};
/// Parts whose join is s, each of at most `max_bytes` nested bytes unless it is irreducible.
inline constexpr detail::split_fn split{};
/// The greatest hybrid stamp inside, 0 without one.
inline constexpr detail::max_stamp_fn max_stamp{};
/// Whether δ claims dots beyond those whose payload it carries, that is, takes something away.
inline constexpr detail::removes_fn removes{};
/// What `from` has done in δ beyond the state `before`, as if `to` had done it, which has done
/// nothing so far: before ⊔ renamed(δ, before, from, to) has the value of before ⊔ δ. A type that
/// keeps nothing by replica needs none.
inline constexpr detail::renamed_fn renamed{};

/// What replication needs of a state. All of it has a default (the whole value is one entry), so
/// that a user's own encodable lattice is replicated as it stands.
template <class S>
concept replicated =
    join_semilattice<S> && requires(const S& s, S& t, wire::writer& w, wire::reader& r) {
        wire::put(w, s);
        wire::get(r, t);
    };

namespace detail {

/// Gathers items into parts of at most `room` bytes and hands each full part on.
template <class S, class F>
class part_builder {
public:
    part_builder(std::size_t room, F& f) : usual_(room), room_(room), f_(f) {}
    part_builder(const part_builder&) = delete;
    part_builder& operator=(const part_builder&) = delete;
    ~part_builder() = default;

    template <class Add>
    void add(std::size_t bytes, Add add_to) {
        if (used_ != 0 && used_ + bytes > room_) flush();
        add_to(part_);
        used_ += bytes;
    }
    /// The next part has at least so much room.
    void begin(std::size_t room) {
        flush();
        room_ = (std::max)(usual_, room);
    }
    bool fresh() const { return used_ == 0; }
    bool fits(std::size_t bytes) const { return used_ != 0 && used_ + bytes <= room_; }
    void flush() {
        if (used_ == 0) return;
        f_(std::exchange(part_, S{}));
        used_ = 0;
        room_ = usual_;
    }

private:
    std::size_t usual_;
    std::size_t room_;
    F& f_;
    S part_{};
    std::size_t used_ = 0;
};

inline std::size_t room_after(std::size_t max_bytes, std::size_t overhead) {
    return max_bytes > overhead ? max_bytes - overhead : 0;
}

inline std::size_t varint_size(std::uint64_t v) {
    std::size_t n = 1;
    for (; v >= 0x80; v >>= 7) ++n;
    return n;
}

} // namespace detail
} // namespace joinery::crdt
