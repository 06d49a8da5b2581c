// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/tree_links.hpp"

#include <cstddef>
#include <iterator>
#include <type_traits>

namespace joinery::containers {

template <class Key, class Value>
struct tree_entry {
    Key first{};
    Value second{};
};

/// An ordered map or set, through the aliases below, with the names of std::map.
///
/// It differs in three ways. It keeps up to `Spare` erased nodes, so a tree whose size goes up and
/// down allocates nothing. A caller may change a key, as long as the order stays. And it compiles
/// to a sixth of the functions, since Boost.Intrusive balances all trees with the same code.
///
/// State      entries by the operator< of their keys; a copy has no spare nodes.
/// Invariant  an entry stays at its address. If a function throws, the entries are as they were.
/// Cost       O(log n); O(1) amortised to add a key above all others.
template <class Key, class Entry, std::size_t Spare>
class search_tree {
    using link = detail::tree_node;
    using algorithms = detail::tree_links::algorithms;
    struct node : link {
        Entry entry{};
    };

    template <class Seen>
    struct cursor {
        using iterator_category = std::bidirectional_iterator_tag;
        using value_type = Entry;
        using difference_type = std::ptrdiff_t;
        using pointer = Seen*;
        using reference = Seen&;

        link* at = nullptr;

        Seen& operator*() const { return static_cast<node*>(at)->entry; }
        Seen* operator->() const { return &static_cast<node*>(at)->entry; }
        cursor& operator++() { return *this = {algorithms::next_node(at)}; }
        cursor& operator--() { return *this = {algorithms::prev_node(at)}; }
        cursor operator++(int) { return {std::exchange(at, algorithms::next_node(at))}; }
        cursor operator--(int) { return {std::exchange(at, algorithms::prev_node(at))}; }
        bool operator==(const cursor&) const = default;
    };

public:
    using iterator = cursor<Entry>;
    using const_iterator = cursor<const Entry>;
    /// Where a key is, and whether it is new.
    struct placed {
        iterator first;
        bool second;
    };

    search_tree() = default;
    search_tree(const search_tree& other) : search_tree() {
        for (const Entry& each : other) links_.link(links_.end(), new node{{}, each});
    }
    search_tree(search_tree&& other) noexcept { links_.swap(other.links_); }
    search_tree& operator=(const search_tree& other) {
        if (this != &other) *this = search_tree(other);
        return *this;
    }
    search_tree& operator=(search_tree&& other) noexcept {
        search_tree(static_cast<search_tree&&>(other)).links_.swap(links_);
        return *this;
    }
    ~search_tree() {
        destroy(links_.root());
        while (link* each = links_.take_spare()) delete static_cast<node*>(each);
    }

    std::size_t size() const { return links_.size(); }
    bool empty() const { return links_.size() == 0; }
    iterator begin() { return {links_.first()}; }
    iterator end() { return {links_.end()}; }
    const_iterator begin() const { return {links_.first()}; }
    const_iterator end() const { return {links_.end()}; }

    iterator lower_bound(const Key& key) { return {bound(key, false)}; }
    iterator upper_bound(const Key& key) { return {bound(key, true)}; }
    iterator find(const Key& key) { return {found(key)}; }
    const_iterator lower_bound(const Key& key) const { return {bound(key, false)}; }
    const_iterator upper_bound(const Key& key) const { return {bound(key, true)}; }
    const_iterator find(const Key& key) const { return {found(key)}; }
    bool contains(const Key& key) const { return found(key) != links_.end(); }
    /// Precondition: the key is there.
    auto& at(const Key& key) { return static_cast<node*>(found(key))->entry.second; }
    const auto& at(const Key& key) const { return static_cast<node*>(found(key))->entry.second; }

    /// Adds the key if it is absent. Its value is then Value{}, or whatever a spare node still has.
    placed insert(const Key& key) {
        link* const next =
            empty() || key_of(links_.last()) < key ? links_.end() : bound(key, false);
        if (next != links_.end() && !(key < key_of(next))) return {{next}, false};
        link* fresh = links_.take_spare();
        if (fresh == nullptr) fresh = new node;
        try {
            key_of(fresh) = key;
        } catch (...) {
            delete static_cast<node*>(fresh);
            throw;
        }
        links_.link(next, fresh);
        return {{fresh}, true};
    }
    /// Precondition: the value moves without throwing.
    template <class Value>
    placed try_emplace(const Key& key, Value value) {
        const placed made = insert(key);
        if (made.second) made.first->second = static_cast<Value&&>(value);
        return made;
    }
    auto& operator[](const Key& key) {
        const placed made = insert(key);
        if constexpr (Spare != 0)
            if (made.second) made.first->second = {};
        return made.first->second;
    }

    iterator erase(iterator gone) noexcept {
        link* const next = algorithms::next_node(gone.at);
        links_.unlink(gone.at);
        if (!links_.keep(gone.at, Spare)) delete static_cast<node*>(gone.at);
        return {next};
    }
    void erase(const Key& key) {
        if (link* const gone = found(key); gone != links_.end()) erase(iterator{gone});
    }
    template <class Predicate>
    void erase_if(Predicate goes) {
        for (iterator each = begin(); each != end();) each = goes(*each) ? erase(each) : ++each;
    }
    void clear() noexcept { search_tree().links_.swap(links_); }

private:
    static Key& key_of(link* of) {
        if constexpr (std::is_same_v<Key, Entry>)
            return static_cast<node*>(of)->entry;
        else
            return static_cast<node*>(of)->entry.first;
    }

    /// The first node whose key is above this one, or also equal to it.
    link* bound(const Key& key, bool above) const {
        link* best = links_.end();
        for (link* each = links_.root(); each != nullptr;) {
            const bool fits = above ? key < key_of(each) : !(key_of(each) < key);
            if (fits) best = each;
            each = fits ? each->left : each->right;
        }
        return best;
    }
    link* found(const Key& key) const {
        link* const next = bound(key, false);
        return next == links_.end() || key < key_of(next) ? links_.end() : next;
    }

    static void destroy(link* root) noexcept {
        if (root == nullptr) return;
        destroy(root->left);
        destroy(root->right);
        delete static_cast<node*>(root);
    }

    detail::tree_links links_;
};

template <class Key, class Value, std::size_t Spare = 0>
using tree_map = search_tree<Key, tree_entry<Key, Value>, Spare>;

template <class Key, std::size_t Spare = 0>
using tree_set = search_tree<Key, Key, Spare>;

} // namespace joinery::containers
