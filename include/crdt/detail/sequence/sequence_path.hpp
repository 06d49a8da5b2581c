// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../../replica_id.hpp"

#include <algorithm>
#include <atomic>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <new>
#include <utility>
#include <vector>

#if defined(__GLIBC__) && __GLIBC_MINOR__ >= 32
#include <sys/single_threaded.h>
#endif

namespace joinery::crdt::detail {

/// So many steps a path has at most.
inline constexpr std::uint32_t max_path = 65536;

/// The edge from a bunch to its parent: the parent's element that it is attached to, and on which
/// side. Siblings are sorted by these members, in the order of declaration.
struct bunch_step {
    std::int64_t at = 0; ///< the index of that element
    bool right = true;
    std::int64_t rank = 0;
    std::uint64_t birth = 0; ///< the counter of the bunch's first element
    replica_id owner;

    friend auto operator<=>(const bunch_step&, const bunch_step&) = default;
};

class bunch_block;

/// A bunch: the last step of its path, and where the others are. It never changes.
struct bunch_node {
    bunch_step step;
    const bunch_node* above = nullptr; ///< null: it hangs on the root
    const bunch_node* jump = nullptr;  ///< further up; how far follows from the depth
    bunch_block* home = nullptr;
    std::uint32_t depth = 1;                       ///< the number of steps
    mutable std::atomic<std::uint64_t> digest = 0; ///< of the path, once somebody has asked
};

/// Bunches that are made together, in one piece of memory, and go together once nobody refers to
/// one of them.
class alignas(bunch_node) bunch_block {
public:
    /// Room for so many; the caller is its first user.
    static bunch_block* make(std::size_t room) {
        void* const memory = ::operator new(sizeof(bunch_block) + room * sizeof(bunch_node));
        return ::new (memory) bunch_block();
    }

    /// Precondition: there is room. `above` is null or in this block; that of the first bunch
    /// may be elsewhere, if it has a user.
    const bunch_node* add(const bunch_node* above, const bunch_step& how) noexcept {
        if (size_ == 0) keep(above);
        void* const place = nodes() + size_++;
        // Field by field: a wider load of what was just written would wait for the writes.
        return ::new (place) bunch_node{{how.at, how.right, how.rank, how.birth, {how.owner.value}},
                                        above,
                                        above == nullptr ? nullptr : jump_from(above),
                                        this,
                                        above == nullptr ? 1 : above->depth + 1};
    }
    std::size_t size() const { return size_; }
    const bunch_node& operator[](std::size_t i) const {
        return reinterpret_cast<const bunch_node*>(this + 1)[i];
    }

    static void keep(const bunch_node* node) noexcept {
        if (node != nullptr) node->home->count_users(1);
    }
    static void leave(const bunch_node* node) noexcept {
        if (node != nullptr) leave(node->home);
    }
    /// Without recursion: a path may be long.
    static void leave(bunch_block* block) noexcept {
        // The last user needs no locked instruction: nobody else can add one.
        while (block->users_.load(std::memory_order_acquire) == 1 || block->count_users(~0U) == 0) {
            const auto* const above = block->size_ == 0 ? nullptr : block->nodes()->above;
            ::operator delete(static_cast<void*>(block));
            if (above == nullptr) return;
            block = above->home;
        }
    }

private:
    bunch_block() = default;

    bunch_node* nodes() { return reinterpret_cast<bunch_node*>(this + 1); }

    /// Returns the new count. As std::shared_ptr, it locks nothing in a program with one thread.
    std::uint32_t count_users(std::uint32_t more) noexcept {
#if defined(__GLIBC__) && __GLIBC_MINOR__ >= 32
        if (__libc_single_threaded != 0) {
            const std::uint32_t all = users_.load(std::memory_order_relaxed) + more;
            users_.store(all, std::memory_order_relaxed);
            return all;
        }
#endif
        return users_.fetch_add(more, std::memory_order_acq_rel) + more;
    }

    /// Two jumps of one length become one of twice the length.
    static const bunch_node* jump_from(const bunch_node* above) {
        const auto depth = [](const bunch_node* n) { return n == nullptr ? 0 : n->depth; };
        const auto* const nearer = above->jump;
        const auto* const further = nearer == nullptr ? nullptr : nearer->jump;
        return above->depth - depth(nearer) == depth(nearer) - depth(further) ? further : above;
    }

    std::atomic<std::uint32_t> users_ = 1;
    std::uint32_t size_ = 0;
};

/// A path as a value: the bunch that it leads to. Copies share it.
class bunch_path {
public:
    bunch_path() = default;
    explicit bunch_path(const bunch_node* last) noexcept : last_(last) { bunch_block::keep(last); }
    /// One step more; `above` may be the root, null.
    bunch_path(const bunch_node* above, const bunch_step& how)
        : last_(bunch_block::make(1)->add(above, how)) {}
    bunch_path(const bunch_path& other) noexcept : bunch_path(other.last_) {}
    bunch_path(bunch_path&& other) noexcept : last_(std::exchange(other.last_, nullptr)) {}
    bunch_path& operator=(bunch_path other) noexcept {
        std::swap(last_, other.last_);
        return *this;
    }
    ~bunch_path() { bunch_block::leave(last_); }

    /// The path `wanted`, which may be of another state, of which `known` is a part of its own.
    static bunch_path extended(const bunch_node* known, const bunch_node* wanted);

    const bunch_node* get() const { return last_; }

private:
    const bunch_node* last_ = nullptr;
};

/// Where an element is: its index in a bunch. Without a bunch: nowhere.
struct sequence_place {
    const bunch_node* in = nullptr;
    std::int64_t index = 0;

    explicit operator bool() const { return in != nullptr; }
    replica_id owner() const { return in->step.owner; }
    std::uint64_t counter() const { return static_cast<std::uint64_t>(index < 0 ? -index : index); }
};

/// The bunch on a path that has so many steps. Precondition: the path has them.
inline const bunch_node* at_depth(const bunch_node* last, std::uint32_t depth) {
    while (last->depth > depth)
        last = last->jump != nullptr && last->jump->depth >= depth ? last->jump : last->above;
    return last;
}

inline bunch_path bunch_path::extended(const bunch_node* known, const bunch_node* wanted) {
    const auto depth = known == nullptr ? 0 : known->depth;
    if (depth == wanted->depth) return bunch_path(known);
    if ((depth == 0 ? nullptr : at_depth(wanted, depth)) == known) return bunch_path(wanted);
    auto* const made = bunch_block::make(wanted->depth - depth);
    bunch_path path;
    path.last_ = known;
    for (auto next = depth + 1; next <= wanted->depth; ++next)
        path.last_ = made->add(path.last_, at_depth(wanted, next)->step);
    return path;
}

/// An element against a bunch that hangs on its own one, or against what is in there.
inline std::strong_ordering compare_with_child(std::int64_t index, const bunch_step& child) {
    if (index != child.at) return index <=> child.at;
    return child.right ? std::strong_ordering::less : std::strong_ordering::greater;
}

/// The order of two places where one path leads through the other's bunch.
inline std::strong_ordering compare_on_one_path(const sequence_place& a, const sequence_place& b) {
    if (a.in->depth == b.in->depth) return a.index <=> b.index;
    if (a.in->depth < b.in->depth)
        return compare_with_child(a.index, at_depth(b.in, a.in->depth + 1)->step);
    return 0 <=> compare_with_child(b.index, at_depth(a.in, b.in->depth + 1)->step);
}

/// The order of two places, which may be of different states. Cost O(depth).
inline std::strong_ordering compare_places(const sequence_place& a, const sequence_place& b) {
    if (a.in == b.in) return a.index <=> b.index;
    const auto depth = (std::min)(a.in->depth, b.in->depth);
    const bunch_node *x = nullptr, *y = nullptr; // the first steps that differ
    for (const auto *i = at_depth(a.in, depth), *j = at_depth(b.in, depth); i != j;
         i = i->above, j = j->above)
        if (i->step != j->step) x = i, y = j;
    return x != nullptr ? x->step <=> y->step : compare_on_one_path(a, b);
}

/// The same within one state, where equal paths lead to one node. Cost O(log depth). Equal for two
/// nodes of one path, which only bytes from outside can have.
inline std::strong_ordering compare_near(const sequence_place& a, const sequence_place& b) {
    if (a.in == b.in) return a.index <=> b.index;
    const auto depth = (std::min)(a.in->depth, b.in->depth);
    const auto *i = at_depth(a.in, depth), *j = at_depth(b.in, depth);
    if (i == j) return compare_on_one_path(a, b);
    while (i->above != j->above) {
        const bool further = i->jump != j->jump;
        i = further ? i->jump : i->above;
        j = further ? j->jump : j->above;
    }
    return i->step <=> j->step;
}

/// The number of steps that two paths of one state share.
inline std::uint32_t shared_depth(const bunch_node* a, const bunch_node* b) {
    const auto depth = (std::min)(a->depth, b->depth);
    const auto *i = at_depth(a, depth), *j = at_depth(b, depth);
    if (i == j) return depth;
    while (i->above != j->above) {
        const bool further = i->jump != j->jump;
        i = further ? i->jump : i->above;
        j = further ? j->jump : j->above;
    }
    return i->depth - 1;
}

/// The last bunch on a path that equals one on another path; null if they share no step.
inline const bunch_node* shared_part(const bunch_node* path, const bunch_node* other) {
    if (path == nullptr || other == nullptr) return nullptr;
    const auto depth = (std::min)(path->depth, other->depth);
    const auto* found = at_depth(path, depth);
    for (const auto *i = found, *j = at_depth(other, depth); i != j; i = i->above, j = j->above)
        if (i->step != j->step) found = i->above;
    return found;
}

/// Whether two paths, which may be of different states, are equal.
inline bool equal_paths(const bunch_node* a, const bunch_node* b) {
    if (a == nullptr || b == nullptr || a->depth != b->depth) return a == b;
    while (a != b) {
        if (a->step != b->step) return false;
        a = a->above;
        b = b->above;
    }
    return true;
}

/// Compares paths of two states one after the other, each only up to where it leaves the one
/// before. Both states keep their bunches meanwhile.
class path_comparison {
public:
    bool equal(const bunch_node* a, const bunch_node* b) {
        for (const auto *i = a, *j = b; i != j && !known(i, j); i = i->above, j = j->above)
            if (i == nullptr || j == nullptr || i->depth != j->depth || i->step != j->step)
                return false;
        a_ = a;
        b_ = b;
        return true;
    }

private:
    /// Whether two bunches of one depth are on the last paths that were equal.
    bool known(const bunch_node* i, const bunch_node* j) const {
        return i != nullptr && j != nullptr && a_ != nullptr && i->depth == j->depth &&
               i->depth <= a_->depth && at_depth(a_, i->depth) == i && at_depth(b_, i->depth) == j;
    }

    const bunch_node* a_ = nullptr;
    const bunch_node* b_ = nullptr;
};

/// A digest of a path, made once a bunch.
inline std::uint64_t path_digest(const bunch_node* last) {
    std::vector<const bunch_node*> unknown;
    std::uint64_t digest = 0;
    for (; last != nullptr; last = last->above) {
        digest = last->digest.load(std::memory_order_relaxed);
        if (digest != 0) break;
        unknown.push_back(last);
    }
    for (; !unknown.empty(); unknown.pop_back()) {
        const bunch_step& step = unknown.back()->step;
        digest = wire::mix(digest, static_cast<std::uint64_t>(step.at));
        digest = wire::mix(digest + (step.right ? 1 : 0), static_cast<std::uint64_t>(step.rank));
        digest = wire::mix(wire::mix(digest, step.birth), step.owner.value);
        if (digest == 0) digest = 1;
        unknown.back()->digest.store(digest, std::memory_order_relaxed);
    }
    return digest;
}

} // namespace joinery::crdt::detail
