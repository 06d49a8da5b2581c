// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../../progress.hpp"
#include "blob_exchange.hpp"
#include "cut.hpp"
#include "cut_shelf.hpp"

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// Fetches chains of cuts: first the newest, then the one before, until they join what is here or
/// can be restored alone.
///
/// State      for each purpose the cuts that have come and do not join anything yet.
/// Invariant  cuts leave in the order in which they were made, each onto the one that it continues.
template <class = void> // so that only a program with a worker compiles it
class basic_cut_fetcher {
public:
    /// What a chain is for: the newest cut of a track, or the one of this root, which has a name.
    struct purpose {
        stream::track track;
        wire::digest named;

        friend auto operator<=>(const purpose&, const purpose&) = default;
    };

    /// Fetches the chain that ends at `target`, back to `base` at least. Said again for the same
    /// purpose it changes whom to ask, how far back, and the target while nothing has come.
    void want(const purpose& why, const stable_cut& target, std::uint64_t base,
              const std::vector<std::string>& addresses) {
        chain& one = chains_[why];
        if (one.got.empty()) one.next = target;
        one.base = base;
        one.holders = addresses;
        one.wanted = true;
    }

    /// Asks for what was wanted since the last call, and gives up the rest and what nobody has any
    /// more: the chain is begun anew then, from where others begin now.
    void ask(blob_exchange& exchange) {
        std::erase_if(chains_, [&](const auto& each) {
            return !each.second.wanted || exchange.refused(each.second.next.root);
        });
        exchange.keep([&](const wire::digest& root) {
            return std::any_of(chains_.begin(), chains_.end(),
                               [&](const auto& each) { return each.second.next.root == root; });
        });
        for (auto& [why, one] : chains_) {
            exchange.want(one.next.root, one.holders);
            one.wanted = false;
        }
    }

    /// Takes bytes that have come.
    void take(const wire::digest& root, std::vector<std::byte> bytes, blob_exchange& exchange) {
        const auto at = std::find_if(chains_.begin(), chains_.end(), [&](const auto& each) {
            return each.second.next.root == root;
        });
        if (at == chains_.end()) return;
        chain& one = at->second;
        auto next = cut::read(std::move(bytes));
        const bool right =
            next && next->head().track == at->first.track && next->offset() == one.next.offset;
        if (!right) { // somebody claims what is none
            chains_.erase(at);
            return;
        }
        one.next = next->head().before;
        one.got.push_back(std::move(*next));
        if (!one.got.back().head().first) exchange.want(one.next.root, one.holders);
    }

    /// A chain that has become whole, the oldest cut first; empty if there is none.
    std::vector<cut> poll_whole(const cut_shelf& shelf) {
        for (auto at = chains_.begin(); at != chains_.end(); ++at) {
            chain& one = at->second;
            if (one.got.empty()) continue;
            const auto alone = std::find_if(one.got.begin(), one.got.end(), [&](const cut& each) {
                return each.head().first || (each.has_image() && each.offset() <= one.base);
            });
            if (alone == one.got.end() && shelf.before(one.got.back()) == nullptr) continue;
            if (alone != one.got.end()) one.got.erase(alone + 1, one.got.end());
            std::vector<cut> whole = std::move(one.got);
            chains_.erase(at);
            std::reverse(whole.begin(), whole.end());
            return whole;
        }
        return {};
    }

private:
    struct chain {
        stable_cut next; ///< to come
        std::uint64_t base = 0;
        std::vector<std::string> holders;
        std::vector<cut> got; ///< the newest first
        bool wanted = true;
    };

    std::map<purpose, chain> chains_;
};
using cut_fetcher = basic_cut_fetcher<>;

} // namespace joinery::stream::detail
