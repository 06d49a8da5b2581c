// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>

namespace joinery::crdt::detail {

/// The base class of an item of a ranked_set.
template <class Item>
struct ranked_links {
    Item* left = nullptr;
    Item* right = nullptr;
    std::size_t count = 1; ///< of the items in its subtree
};

/// A sorted set that also finds its i-th item. It links items that live elsewhere, and so never
/// allocates. Items are ordered by `<`, and no two are equivalent.
///
/// Cost       O(log n), which is also the depth of its recursion.
/// Source     Hirai and Yamamoto 2011, "Balancing weight-balanced trees", with parameters (3, 2).
template <class Item>
class ranked_set {
public:
    bool empty() const { return root_ == nullptr; }
    std::size_t size() const { return count(root_); }

    /// Precondition: index < size().
    const Item& operator[](std::size_t index) const {
        const Item* at = root_;
        while (index != count(at->left)) {
            const bool is_right = index > count(at->left);
            if (is_right) index -= count(at->left) + 1;
            at = is_right ? at->right : at->left;
        }
        return *at;
    }
    /// The number of leading items for which is_before(item) holds.
    template <class IsBefore>
    std::size_t partition_point(IsBefore is_before) const {
        std::size_t leading = 0;
        for (const Item* at = root_; at != nullptr;) {
            const bool is_right = is_before(*at);
            if (is_right) leading += count(at->left) + 1;
            at = is_right ? at->right : at->left;
        }
        return leading;
    }
    /// Calls f(item) in order.
    template <class F>
    void for_each(F f) const {
        visit(root_, f);
    }

    void insert(Item& item) { insert(root_, item); }
    /// Precondition: it is in this set, and its order has not changed.
    void erase(Item& item) { erase(root_, item); }

private:
    using side = Item* ranked_links<Item>::*;

    static std::size_t count(const Item* at) { return at == nullptr ? 0 : at->count; }
    static std::size_t weight(const Item* at) { return count(at) + 1; }

    template <class F>
    static void visit(Item* at, F& f) {
        for (; at != nullptr; at = at->right) {
            visit(at->left, f);
            f(*at);
        }
    }

    static void insert(Item*& at, Item& item) {
        if (at == nullptr) {
            item.left = item.right = nullptr;
            at = &item;
        } else {
            insert(item < *at ? at->left : at->right, item);
        }
        rebalance(at);
    }
    static void erase(Item*& at, Item& item) {
        if (at != &item) {
            erase(item < *at ? at->left : at->right, item);
        } else if (item.right == nullptr) {
            at = item.left;
            return;
        } else {
            at = take_first(item.right);
            at->left = item.left;
            at->right = item.right;
        }
        rebalance(at);
    }
    static Item* take_first(Item*& at) {
        Item* first = at;
        if (at->left == nullptr) {
            at = at->right;
        } else {
            first = take_first(at->left);
            rebalance(at);
        }
        return first;
    }

    static void rebalance(Item*& at) {
        if (weight(at->left) > 3 * weight(at->right))
            lighten(at, &Item::left, &Item::right);
        else if (weight(at->right) > 3 * weight(at->left))
            lighten(at, &Item::right, &Item::left);
        else
            recount(*at);
    }
    static void lighten(Item*& at, side heavy, side light) {
        Item*& child = at->*heavy;
        if (weight(child->*light) >= 2 * weight(child->*heavy)) rotate(child, light, heavy);
        rotate(at, heavy, light);
    }
    /// The child on the side `rising` takes the place of its parent.
    static void rotate(Item*& at, side rising, side sinking) {
        Item* const child = at->*rising;
        at->*rising = child->*sinking;
        child->*sinking = at;
        recount(*at);
        recount(*child);
        at = child;
    }
    static void recount(Item& item) { item.count = count(item.left) + count(item.right) + 1; }

    Item* root_ = nullptr;
};

} // namespace joinery::crdt::detail
