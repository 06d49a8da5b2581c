// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../causal/dot_store.hpp"
#include "../late.hpp"
#include "tree_index.hpp"

#include <cstddef>
#include <new>
#include <optional>
#include <span>
#include <utility>

namespace joinery::crdt::detail {

struct tree_access;

/// The dot store of an ordered tree: a dot_map of placements, and the tree that they show.
///
/// Invariant  the index is built by the first read, so a delta or a relay never has one. It follows
///            small changes. A large change drops it, and so does a failed allocation.
template <class Node>
class tree_store {
    using dots = dot_map<Node, dot_fun<placement<Node>>>;

public:
    using view = typename dots::view;
    using columns = typename dots::columns;
    static constexpr std::size_t tables = dots::tables;
    /// A dot can add a vertex for its node, and one for its parent.
    static constexpr std::size_t dot_memory =
        dots::dot_memory + 2 * wire::detail::tree_memory<std::pair<Node, tree_vertex<Node>>>;

    tree_store() = default;
    tree_store(const tree_store& other) : dots_(other.dots_) {}
    tree_store(tree_store&&) noexcept = default;
    tree_store& operator=(const tree_store& other) {
        if (this != &other) *this = tree_store(other);
        return *this;
    }
    tree_store& operator=(tree_store&&) noexcept = default;
    ~tree_store() = default;

    void put(const dot& d, const view& v) {
        dots_.put(d, v);
        if (index_.get() != nullptr) refresh(*v.key, std::nullopt);
    }
    void replace(const dot& d, const view& v) {
        index_ = {};
        dots_.replace(d, v);
    }
    void drop(const dot& d) {
        if (index_.get() != nullptr) refresh(*dots_.at(d)->key, d);
        dots_.drop(d);
    }

    std::size_t dot_count() const { return dots_.dot_count(); }
    bool holds(const dot& d) const { return dots_.holds(d); }
    std::optional<view> at(const dot& d) const { return dots_.at(d); }
    bool has_leaf(const view& v) const { return dots_.has_leaf(v); }
    template <class F>
    void for_each(F f) const {
        dots_.for_each(f);
    }
    template <class F>
    void for_each_in(const causal_context& seen, F f) const {
        dots_.for_each_in(seen, f);
    }
    template <class F>
    void for_each_leaf(F f) const {
        dots_.for_each_leaf(f);
    }
    template <class F>
    void for_leaf(const view& v, F f) const {
        dots_.for_leaf(v, f);
    }
    static void write_columns(wire::writer& w, std::span<const view> views) {
        dots::write_columns(w, views);
    }
    void write_all(wire::writer& w, std::span<const view> views) const {
        dots_.write_all(w, views);
    }
    static std::size_t view_bytes(const view& v) { return dots::view_bytes(v); }

    friend bool operator==(const tree_store& a, const tree_store& b) { return a.dots_ == b.dots_; }

private:
    friend tree_access;
    template <class>
    friend class dot_pass;

    void refresh(const Node& name, const std::optional<dot>& leaving) {
        const auto* const entry = dots_.below(name);
        const node_summary<Node> now(entry, [&](const dot& d) { return d != leaving; });
        try {
            if (!index_.get()->refresh(name, now.place(), entry->dot_count())) index_ = {};
        } catch (const std::bad_alloc&) {
            index_ = {};
        }
    }

    dots dots_;
    late<tree_index<Node>> index_;
};

/// The parts of a tree_store, for the library.
struct tree_access {
    template <class Node>
    static const auto& dots(const tree_store<Node>& of) {
        return of.dots_;
    }
    template <class Node>
    static const tree_index<Node>& index(const tree_store<Node>& of) {
        const tree_index<Node>* const built = of.index_.get();
        return built != nullptr ? *built : *of.index_.offer(tree_index<Node>(of.dots_));
    }
    template <class Node>
    static tree_index<Node>& index(tree_store<Node>& of) {
        index(std::as_const(of));
        return *of.index_.get();
    }
};

template <class Store>
concept is_tree_store = requires(const Store& store) { tree_access::dots(store); };

} // namespace joinery::crdt::detail
