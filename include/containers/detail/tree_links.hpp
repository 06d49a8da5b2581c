// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <utility>

#include <boost/intrusive/rbtree_algorithms.hpp>

namespace joinery::containers::detail {

struct tree_node {
    tree_node* parent = nullptr;
    tree_node* left = nullptr;
    tree_node* right = nullptr;
    bool is_black = false;
};

struct tree_node_traits {
    using node = tree_node;
    using node_ptr = node*;
    using const_node_ptr = const node*;
    using color = bool;

    static node* get_parent(const node* of) { return of->parent; }
    static node* get_left(const node* of) { return of->left; }
    static node* get_right(const node* of) { return of->right; }
    static bool get_color(const node* of) { return of->is_black; }
    static void set_parent(node* of, node* to) { of->parent = to; }
    static void set_left(node* of, node* to) { of->left = to; }
    static void set_right(node* of, node* to) { of->right = to; }
    static void set_color(node* of, bool to) { of->is_black = to; }
    static bool black() { return true; }
    static bool red() { return false; }
};

/// The shape of a red-black tree without its values, so that all trees share its code. It owns no
/// node.
///
/// State      a header, which is the end and knows the root, the first and the last node; a list of
///            spare nodes.
class tree_links {
public:
    using algorithms = boost::intrusive::rbtree_algorithms<tree_node_traits>;

    tree_links() = default;
    tree_links(const tree_links&) = delete;
    tree_links& operator=(const tree_links&) = delete;
    ~tree_links() = default;

    std::size_t size() const { return size_; }
    tree_node* root() const { return header_.parent; }
    tree_node* first() const { return header_.left; }
    tree_node* last() const { return header_.right; }
    tree_node* end() const { return &header_; }

    void link(tree_node* before, tree_node* fresh) noexcept {
        algorithms::insert_before(end(), before, fresh);
        ++size_;
    }
    void unlink(tree_node* gone) noexcept {
        algorithms::erase(end(), gone);
        --size_;
    }
    void swap(tree_links& other) noexcept {
        algorithms::swap_tree(end(), other.end());
        std::swap(size_, other.size_);
    }

    /// False if there are `most` spare nodes already.
    bool keep(tree_node* unlinked, std::size_t most) noexcept {
        if (spare_count_ >= most) return false;
        unlinked->parent = std::exchange(spare_, unlinked);
        ++spare_count_;
        return true;
    }
    /// Null if there is none.
    tree_node* take_spare() noexcept {
        if (spare_ == nullptr) return nullptr;
        --spare_count_;
        return std::exchange(spare_, spare_->parent);
    }

private:
    mutable tree_node header_{nullptr, &header_, &header_};
    std::size_t size_ = 0;
    tree_node* spare_ = nullptr;
    std::size_t spare_count_ = 0;
};

} // namespace joinery::containers::detail
