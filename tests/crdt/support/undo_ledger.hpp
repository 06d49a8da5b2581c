// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "undo_page.hpp"

// What an undo may do, judged by the contents before and after each update of one user. It knows
// nothing of steps.
namespace undo_page {

/// What stands under one live dot of a page.
struct fact {
    enum class kind { value, placement, addition }; ///< additions do not replace each other

    std::string entry; ///< its field and keys
    std::string value;
    kind what = kind::value;
    crdt::dot source;
    std::string name = {}; ///< of its node, card or comment

    std::pair<std::string, std::string> content() const { return {entry, value}; }
    friend auto operator<=>(const fact&, const fact&) = default;
};
using facts = std::set<fact>;

template <class T>
std::string bytes_of(const T& value) {
    std::string all;
    for (const std::byte each : wire::encode(value)) all += static_cast<char>(each);
    return all;
}

template <class Payload>
void describe(const crdt::detail::payload_view<Payload>& view, fact& into) {
    if constexpr (!std::is_empty_v<Payload>) into.value = bytes_of(*view.payload);
    if (std::is_same_v<Payload, crdt::detail::amount>) into.what = fact::kind::addition;
}
/// A placement returns in another turn, and a ring's top with another parent.
inline void describe(const crdt::detail::payload_view<crdt::detail::placement<std::string>>& view,
                     fact& into) {
    into.value = view.payload->position;
    if (view.payload->is_existence())
        into.entry += " exists";
    else
        into.what = fact::kind::placement;
}
template <class Items>
void describe(
    const crdt::detail::keyed_view<crdt::dot, crdt::detail::sequence_element<Items>>& view,
    fact& into) {
    if constexpr (std::is_pointer_v<typename Items::payload>)
        into.value = bytes_of(*view.below.value);
    else
        into.value = std::to_string(static_cast<unsigned>(view.below.value));
    into.what = fact::kind::addition;
}
template <class Key, class Rest>
void describe(const crdt::detail::keyed_view<Key, Rest>& view, fact& into) {
    into.entry += '/' + bytes_of(*view.key);
    if constexpr (std::is_same_v<Key, std::string>) into.name = *view.key;
    describe(view.below, into);
}

inline facts facts_of(const page& state) {
    facts all;
    int field = 0;
    const auto add_field = [&](const auto& value) {
        crdt::detail::causal_access::live(value).for_each(
            [&](const crdt::dot& d, const auto& view) {
                fact described{std::to_string(field), {}, fact::kind::value, d};
                describe(view, described);
                all.insert(std::move(described));
            });
        ++field;
    };
    std::apply([&](const auto&... value) { (add_field(value), ...); },
               crdt::detail::causal_fields(state));
    return all;
}

inline facts without(const facts& all, const facts& some) {
    facts rest;
    std::ranges::set_difference(all, some, std::inserter(rest, rest.end()));
    return rest;
}

enum class action { record, extend, undo, redo };

/// Follows the updates of one user, and throws if an undo or a redo
/// - takes what the user has not written;
/// - brings back more than the user has cancelled;
/// - brings a value back although another user has written or erased its entry since.
class ledger {
public:
    void note(action what, replica_id self, const facts& before, const facts& after) {
        const update change{self, before, after, without(before, after), without(after, before)};
        for (const fact& each : change.cancelled) note_cancelled(what, each, change);
        if (what == action::undo || what == action::redo) {
            for (const fact& each : change.cancelled) check_taken(what, each, change);
            for (const fact& each : change.minted) check_restored(each, change);
        }
        for (const fact& each : change.minted) {
            account& of = accounts_[each.content()];
            ++of.written;
            of.is_authored = of.is_authored || what == action::record || what == action::extend;
        }
    }

private:
    struct update {
        replica_id self;
        const facts& before;
        const facts& after;
        facts cancelled, minted;
    };
    /// Of one value in one entry.
    struct account {
        int written = 0;          ///< by this user, and not yet undone
        int cancelled = 0;        ///< by this user, and not yet restored
        bool is_authored = false; ///< an edit of this user has written it
        bool was_erased = false;  ///< it was cancelled without a successor
        facts beside;             ///< what its cancellations have left standing
    };

    static facts in_entry(const facts& all, const std::string& entry) {
        facts found;
        auto at = all.lower_bound({entry, {}, fact::kind::value, {}});
        for (; at != all.end() && at->entry == entry; ++at) found.insert(*at);
        return found;
    }
    /// Whether an update writes a node's present position again, as for the top of a ring.
    static bool pins(const update& change, const fact& of) {
        if (of.what != fact::kind::placement) return false;
        for (const fact& minted : in_entry(change.minted, of.entry))
            for (const fact& cancelled : in_entry(change.cancelled, of.entry))
                if (minted.value == cancelled.value) return true;
        return false;
    }

    void note_cancelled(action what, const fact& cancelled, const update& change) {
        account& of = accounts_[cancelled.content()];
        ++of.cancelled;
        if (cancelled.what == fact::kind::addition) return;
        of.beside.merge(in_entry(change.after, cancelled.entry));
        if (!in_entry(change.minted, cancelled.entry).empty()) return;
        of.was_erased = true;
        if (what != action::extend) return;
        for (auto& [content, earlier] : accounts_) // the same step may have overwritten these
            if (content.first == cancelled.entry) earlier.was_erased = true;
    }
    void check_taken(action what, const fact& cancelled, const update& change) {
        if (pins(change, cancelled)) return;
        account& of = accounts_[cancelled.content()];
        expect(cancelled.source.replica == change.self || restored_.contains(cancelled),
               "it cancels a dot of another replica");
        expect(--of.written >= 0, "it takes what the user has not written");
        expect(what == action::redo || of.is_authored || cancelled.what == fact::kind::placement,
               "an undo takes another user's text or value");
    }
    void check_restored(const fact& minted, const update& change) {
        restored_.insert(minted);
        account& of = accounts_[minted.content()];
        expect(--of.cancelled >= 0, "it restores what the user has not cancelled");
        if (minted.what == fact::kind::addition) return;
        for (const fact& other : in_entry(change.after, minted.entry))
            expect(other.source.replica == change.self || of.beside.contains(other),
                   "it restores a value beside a later write");
        expect(of.was_erased || !in_entry(change.before, minted.entry).empty(),
               "it restores a value in an entry that another user has erased");
    }

    std::map<std::pair<std::string, std::string>, account> accounts_;
    facts restored_; ///< by this user; a counter's amounts return under another id
};

/// Follows the updates of one user, and throws if an undo or a redo removes a node or a card that
/// holds work of others which has arrived since the user put it there.
class work_of_others {
public:
    void note(action what, const facts& before, const facts& after) {
        for (const fact& arrived : without(before, last_)) since_[arrived] = ++time_;
        const bool is_edit = what == action::record || what == action::extend;
        const facts cancelled = without(before, after);
        for (const fact& item : cancelled)
            if (!is_edit && is_item(item) && !has_entry(after, item.entry))
                check_removal(item, (what == action::undo ? inserted_ : shown_)[item.entry], after);
        for (const fact& each : cancelled)
            if (since_.contains(each)) erased_[each.content()] = since_.at(each);
        for (const fact& each : without(after, before)) note_minted(what, each);
        last_ = after;
    }

private:
    /// The prefixes of entries, which count the causal values of a page.
    static bool is_card(const fact& of) { return of.entry.starts_with("10/"); }
    static bool is_in_card(const fact& of) {
        return of.entry.starts_with("11/") || of.entry.starts_with("12/");
    }
    static bool is_comment(const fact& of) { return of.entry.starts_with("13/"); }
    static bool is_node(const fact& of) { return of.entry.ends_with(" exists"); }
    static bool is_item(const fact& of) { return is_node(of) || is_card(of); }
    static bool has_entry(const facts& all, const std::string& entry) {
        return std::ranges::contains(all, entry, &fact::entry);
    }

    void note_minted(action what, const fact& minted) {
        if (is_item(minted) && what != action::redo) shown_[minted.entry] = time_;
        if (what == action::record || what == action::extend) {
            if (is_item(minted)) inserted_[minted.entry] = time_;
            authored_.insert(minted.content());
        } else if (!authored_.contains(minted.content()) && erased_.contains(minted.content())) {
            since_[minted] = erased_.at(minted.content());
        }
    }
    void check_removal(const fact& item, int came, const facts& after) const {
        const bool is_name_in_use = std::ranges::any_of(after, [&](const fact& each) {
            return each.name == item.name && (is_node(item) ? is_node(each) : is_item(each));
        });
        for (const fact& work : after) {
            if (work.name != item.name || !since_.contains(work) || since_.at(work) <= came)
                continue;
            expect(work.entry + " exists" != item.entry, "it removes a node that was moved since");
            expect(!is_card(item) || !is_in_card(work), "it removes a card with work of others");
            expect(is_name_in_use || !(is_in_card(work) || is_comment(work)),
                   "it leaves work of others without its node or card");
        }
    }

    using content = std::pair<std::string, std::string>;

    facts last_;
    int time_ = 0;
    std::map<fact, int> since_;           ///< when another user's write has arrived
    std::map<content, int> erased_;       ///< the same for those that this user has cancelled
    std::set<content> authored_;          ///< by this user
    std::map<std::string, int> inserted_; ///< when an edit has last added a node or a card
    std::map<std::string, int> shown_;    ///< when an edit or an undo has
};

/// Returns the delta.
inline page perform(action what, history& steps, editor& by, page& state, replica_id self) {
    const auto edit = [&](page& edited, replica_id id) { return by.change(edited, id); };
    switch (what) {
        case action::record: return steps.record(edit)(state, self);
        case action::extend: return steps.extend(edit)(state, self);
        case action::undo: return steps.undo()(state, self);
        default: return steps.redo()(state, self);
    }
}

inline action random_action(rng& random) {
    const auto drawn = random.below(20);
    if (drawn < 13) return drawn < 9 ? action::record : action::extend;
    return drawn < 18 ? action::undo : action::redo;
}

} // namespace undo_page
