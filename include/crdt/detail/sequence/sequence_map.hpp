// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../causal/dot_store.hpp"
#include "../causal/keyed_stores.hpp"
#include "../container/copy_charges.hpp"
#include "block_index.hpp"
#include "sequence_views.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

namespace joinery::crdt::detail {

/// Sequences below keys, or further such maps. It has the members of a sequence_store that take
/// blocks of dots, and passes each entry's share of them on.
///
/// State      key -> store, none of them empty; block of dots -> the entries that share it.
/// Invariant  a dot is live under one key at most; the index follows from the stores.
/// Cost       O(log n) for a key and for a block, beside the cost in the sequence.
template <class K, class S>
class sequence_map : public keyed_stores<K, S> {
    using base = keyed_stores<K, S>;
    using typename base::node;

public:
    using typename base::place;
    using typename base::view;
    using columns = no_columns<view>;

    sequence_map() = default;
    sequence_map(const sequence_map& other) : base(other) {
        for (node& entry : this->stores_) index_all(&entry);
    }
    sequence_map(sequence_map&&) noexcept = default;
    sequence_map& operator=(const sequence_map& other) {
        if (this != &other) *this = sequence_map(other);
        return *this;
    }
    sequence_map& operator=(sequence_map&&) noexcept = default;
    ~sequence_map() = default;

    // By dot: see the concept dot_store.

    std::size_t dot_count() const { return index_.size(); }
    bool holds(const dot& d) const { return index_.find(d) != nullptr; }
    std::optional<view> at(const dot& d) const {
        const place here = index_.find(d);
        if (here == nullptr) return std::nullopt;
        return view{&here->first, *here->second.at(d)};
    }
    void put(const dot& d, const view& v) {
        change(this->make(*v.key).first, [&](place here) {
            here->second.put(d, v.below);
            index_.add(dot_block::of(d), here);
        });
    }
    void replace(const dot& d, const view& v) {
        const place from = index_.find(d);
        change(this->make(*v.key).first, [&](place to) {
            if (to == from) return to->second.replace(d, v.below);
            index_.make_room(d);
            to->second.put(d, v.below);
            from->second.drop(d);
            index_.move(d, to);
        });
        this->drop_if_empty(from);
    }
    void drop(const dot& d) {
        const place here = index_.find(d);
        here->second.drop(d); // first what may fail
        index_.remove(dot_block::of(d));
        this->drop_if_empty(here);
    }
    template <class F>
    void for_each(F f) const {
        for_blocks(dot_visitor(*this, f));
    }
    template <class F>
    void for_each_in(const causal_context& seen, F f) const {
        for_blocks_in(seen, dot_visitor(*this, f));
    }
    static std::size_t view_bytes(const view& v) {
        return column_bytes(*v.key) + key_bytes + S::view_bytes(v.below);
    }

    // By block: see sequence_store.

    std::uint64_t alive_in(const dot& name) const { return index_.alive_in(name); }
    dot_block block_of(const view& leaf) const {
        const S* const found = this->below(*leaf.key);
        return found != nullptr ? found->block_of(leaf.below) : dot_block{};
    }
    template <class F>
    void for_blocks(F f) const {
        index_.for_blocks(f);
    }
    template <class F>
    void for_blocks_in(const causal_context& seen, F f) const {
        index_.for_blocks_in(seen, f);
    }
    template <class F>
    void for_runs_in(const dot_block& some, F f) const {
        const auto shares = index_.shares_of(some.name);
        for (std::uint64_t left = some.dots; left != 0;) {
            const std::uint64_t lowest = bits_below(left) + 1;
            const auto& next = *std::ranges::find_if(
                shares, [&](const auto& each) { return (each.dots & lowest) != 0; });
            const std::uint64_t below_others = left & bits_below(left & ~next.dots);
            next.in->second.for_runs_in(
                {some.name, below_others},
                [&](const auto& leaf, const auto& run) { f(view{&next.in->first, leaf}, run); });
            left &= ~below_others;
        }
    }
    std::uint32_t deepest_place() const {
        std::uint32_t deepest = 0;
        for (const node& entry : this->stores_)
            deepest = (std::max)(deepest, entry.second.deepest_place());
        return deepest;
    }

    /// Calls f(key) for the keys above the live dots of a context, in no fixed order.
    template <class F>
    void for_keys_in(const causal_context& seen, F& f) const {
        for_each_share(dot_blocks::live_in(*this, seen),
                       [&](const node& entry, const dot_blocks&) { f(entry.first); });
    }
    /// Calls f(entry, its dots) for the entries that hold some of these dots, in no fixed order.
    /// Precondition: they are all live.
    template <class F>
    void for_each_share(const dot_blocks& dots, F f) const;

    template <class F>
    void for_each_conflict(const sequence_map& other, const dot_blocks& dots, F& f) const {
        for_each_share(dots, [&](const node& mine, const dot_blocks& here) {
            other.for_each_share(here, [&](const node& theirs, const dot_blocks& both) {
                const auto order = compare_bytes(mine.first, theirs.first);
                if (order == 0) return mine.second.for_each_conflict(theirs.second, both, f);
                for (const dot_block& each : both) f(each, order);
            });
        });
    }

    void add(const sequence_map& from, const dot_blocks& dots) {
        if (dot_count() == 0 && dots.count() == from.dot_count()) return void(*this = from);
        from.for_each_share(dots, [&](const node& theirs, const dot_blocks& some) {
            change(this->make(theirs.first).first, [&](place here) {
                here->second.add(theirs.second, some);
                index_.add(some, here);
            });
        });
    }

    struct removal {
        dot_blocks dots;
        containers::column<std::pair<place, typename S::removal>> below;
    };
    removal prepare_removal(dot_blocks dots) {
        removal prepared{std::move(dots), {}};
        if (prepared.dots.count() == dot_count()) return prepared;
        for_each_share(prepared.dots, [&](const node& entry, dot_blocks some) {
            const auto here = const_cast<place>(&entry);
            prepared.below.emplace_back(here, here->second.prepare_removal(std::move(some)));
        });
        return prepared;
    }
    void remove(const removal& prepared) noexcept {
        if (prepared.dots.count() == dot_count()) return void(*this = sequence_map());
        index_.remove(prepared.dots);
        for (const auto& [here, below] : prepared.below) {
            here->second.remove(below);
            this->drop_if_empty(here);
        }
    }
    template <class Stays>
    void keep(const Stays& stays) noexcept {
        for (node& entry : this->stores_) entry.second.keep(stays);
        forget_lost_dots();
    }

    // For or_map: see dot_map.

    S take(const K& key, const dot&, place& from) {
        from = this->make(key).first;
        return std::exchange(from->second, S{});
    }
    void settle(place here, S&& store, std::size_t before, const causal_context& changed,
                causal_context& seen, const dot&);
    /// Moves a store under a key. If memory runs out, the map can only be destroyed. Precondition:
    /// the map is empty.
    void adopt(const K& key, S& store) {
        if (store.dot_count() == 0) return;
        index_all(&this->stores_.start([&] { return node{key, std::move(store)}; }));
    }
    /// The same for any map that is being decoded. It charges the reader, and fails it if one of
    /// the dots is here already.
    void load(wire::reader& r, const K& key, S& store);

    friend bool operator==(const sequence_map& a, const sequence_map& b) {
        return a.stores_ == b.stores_;
    }

private:
    /// What a key takes on the wire beside its own bytes, and a block in the index.
    static constexpr std::size_t key_bytes = 4;
    static constexpr std::size_t block_memory = 96;

    /// False if another entry has one of its dots.
    bool index_all(place here) {
        bool is_alone = true;
        here->second.for_blocks([&](const dot& name, std::uint64_t dots) {
            is_alone = is_alone && index_.add({name, dots}, here);
        });
        return is_alone;
    }

    /// Calls f(here), which changes that entry's store and then the index. If it throws, the store
    /// loses the dots that the index does not have yet.
    template <class F>
    void change(place here, F f) {
        try {
            f(here);
        } catch (...) {
            here->second.keep([&](const dot& name) { return index_.dots_of(here, name); });
            forget_lost_dots();
            throw;
        }
    }
    /// Takes the dots that the stores have lost out of the index, and drops empty stores.
    void forget_lost_dots() noexcept {
        index_.keep([](place in, const dot& name) { return in->second.alive_in(name); });
        const auto is_empty = [](const node& entry) { return entry.second.dot_count() == 0; };
        auto at = std::find_if(this->stores_.begin(), this->stores_.end(), is_empty);
        while (at != this->stores_.end()) {
            const place empty = &*at;
            at = std::find_if(++at, this->stores_.end(), is_empty);
            const place next = at != this->stores_.end() ? &*at : nullptr;
            this->drop_entry(empty);
            at = next != nullptr ? this->stores_.find(next->first) : this->stores_.end();
        }
    }

    /// The dots of a context that an entry's store has and the index does not know there.
    dot_blocks added_to(place here, const causal_context& among) const {
        dot_blocks added;
        here->second.for_blocks_in(among, [&](const dot& name, std::uint64_t dots) {
            added.add(name, dots & ~index_.dots_of(here, name));
        });
        return added;
    }
    /// The reverse.
    dot_blocks lost_by(place here, const causal_context& among) const {
        dot_blocks lost;
        index_.for_blocks_in(among, [&](const dot& name, std::uint64_t dots) {
            lost.add(name, dots & index_.dots_of(here, name) & ~here->second.alive_in(name));
        });
        return lost;
    }
    /// Indexes the dots that a store has gained, and merges `claimed` into `seen`. It removes those
    /// from the store that `seen` or another entry had before.
    void admit(place here, const dot_blocks& added, const causal_context& claimed,
               causal_context& seen);

    block_index<place> index_;
};

template <class K, class S>
template <class F>
void sequence_map<K, S>::for_each_share(const dot_blocks& dots, F f) const {
    if (dots.empty()) return;
    if (const node* const only = this->stores_.lone()) return f(*only, dots);
    if (dots.count() == dot_count()) {
        for (const node& entry : this->stores_) f(entry, dot_blocks::live_in(entry.second));
        return;
    }
    struct placed {
        const node* in;
        dot_block block;
    };
    small_column<placed, 4> all;
    for (const dot_block& block : dots)
        for (const auto& each : index_.shares_of(block.name))
            if (const std::uint64_t some = each.dots & block.dots; some != 0)
                all.push_back({each.in, {block.name, some}});
    const auto is_before = [](const placed& a, const placed& b) {
        return a.in != b.in ? std::less<>()(a.in, b.in) : a.block.name < b.block.name;
    };
    if (!std::is_sorted(all.begin(), all.end(), is_before))
        std::sort(all.begin(), all.end(), is_before);
    for (const placed* next = all.begin(); next != all.end();) {
        const node* const entry = next->in;
        dot_blocks share;
        for (; next != all.end() && next->in == entry; ++next)
            share.add(next->block.name, next->block.dots);
        f(*entry, std::move(share));
    }
}

template <class K, class S>
void sequence_map<K, S>::settle(place here, S&& store, std::size_t before,
                                const causal_context& changed, causal_context& seen, const dot&) {
    here->second = std::move(store);
    change(here, [&](place) {
        const std::size_t now = here->second.dot_count();
        const dot_blocks added = added_to(here, changed);
        const dot_blocks lost =
            before + added.count() == now ? dot_blocks() : lost_by(here, changed);
        index_.remove(lost);
        if (before + added.count() == now + lost.count()) return admit(here, added, changed, seen);

        // The store was swapped for another one as a whole.
        index_.keep([](place in, const dot& name) { return in->second.alive_in(name); });
        causal_context claimed = dot_blocks::live_in(here->second).context();
        claimed.merge(changed);
        admit(here, added_to(here, claimed), claimed, seen);
    });
    this->drop_if_empty(here);
}

template <class K, class S>
void sequence_map<K, S>::admit(place here, const dot_blocks& added, const causal_context& claimed,
                               causal_context& seen) {
    dot_blocks fresh, refused;
    for (const auto& [name, dots] : added) {
        const std::uint64_t used = dots_in(seen, name) | index_.alive_in(name);
        fresh.add(name, dots & ~used);
        refused.add(name, dots & used);
    }
    if (!refused.empty()) here->second.remove(here->second.prepare_removal(std::move(refused)));
    index_.add(fresh, here);
    try {
        seen.merge(claimed);
    } catch (...) {
        index_.remove(fresh);
        throw;
    }
}

template <class K, class S>
void sequence_map<K, S>::load(wire::reader& r, const K& key, S& store) {
    const dot_blocks dots = dot_blocks::live_in(store);
    if (!r.take_memory(static_cast<std::size_t>(dots.end() - dots.begin()), block_memory)) return;
    for (const auto& [name, some] : dots)
        if ((index_.alive_in(name) & some) != 0) return r.fail(wire::errc::bad_value);
    const auto [here, is_new] = this->make(
        key, [&](const auto& absent) { return insert_charges::at(r, this->stores_, absent, key); });
    if (here == nullptr) return;
    change(here, [&](place) {
        if (is_new)
            here->second = std::move(store);
        else // two keys on the wire may be one in this program
            here->second.add(store, dots);
        index_.add(dots, here);
    });
}

template <class K, class S>
    requires views_sequence<typename S::view>
struct map_of_stores<K, S> {
    using type = sequence_map<K, S>;
};

} // namespace joinery::crdt::detail
