// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "topics.hpp"

#include <stream/keyed_state.hpp>

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <utility>

namespace consumer_simulation {

/// A worker's local store, which lets nobody read a copy, and counts what becomes of copies.
class watched_store final : public stream::detail::keyed::local_store {
    using records = std::span<const stream::detail::keyed::record>;

public:
    /// `on_copy` is called for each run of a journal that is played into a copy.
    watched_store(consumer_simulation::stage& on, std::function<bool(std::uint32_t)> owns,
                  std::function<void()> on_copy)
        : on_(on), owns_(std::move(owns)), on_copy_(std::move(on_copy)) {}

    std::optional<std::string_view> get(std::uint32_t group, std::string_view key) override {
        on_read(group);
        return inner_.get(group, key);
    }
    void scan(std::uint32_t group, std::string_view from, std::string_view to,
              stream::detail::keyed::visitor visit) override {
        on_read(group);
        inner_.scan(group, from, to, visit);
    }
    void apply(std::uint32_t group, records changes) override { inner_.apply(group, changes); }
    void load(std::uint32_t group, records run) override {
        inner_.load(group, run);
        if (owns_(group)) return;
        copies_.insert(group);
        on_copy_();
    }
    void clear(std::uint32_t group) override {
        inner_.clear(group);
        if (copies_.erase(group) != 0) ++on_.seen["copy dropped"];
    }

    void stage(std::uint32_t group, std::uint64_t offset, std::string_view bytes) override {
        inner_.stage(group, offset, bytes);
    }
    void read_staged(std::uint32_t group, std::uint64_t offset, std::span<char> into) override {
        inner_.read_staged(group, offset, into);
    }
    void drop_staged(std::uint32_t group) override { inner_.drop_staged(group); }

private:
    void on_read(std::uint32_t group) {
        expect(owns_(group), "a copy is read");
        if (copies_.erase(group) != 0) ++on_.seen["copy taken over"];
    }

    consumer_simulation::stage& on_;
    std::function<bool(std::uint32_t)> owns_;
    std::function<void()> on_copy_;
    stream::detail::keyed::block_store inner_;
    std::set<std::uint32_t> copies_;
};

} // namespace consumer_simulation
