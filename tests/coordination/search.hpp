// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "table.hpp"

#include <wire/hash.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace coordination_test {

/// Some components and their store, and the writes that are on their way.
template <class Component>
struct world {
    table at;
    std::vector<Component> all;
    std::vector<std::optional<coordination::request>> sent; ///< whose answers are awaited
    std::vector<coordination::request> late;                ///< whose answers nobody awaits
    int faults = 0;

    explicit world(std::vector<Component> made) : all(std::move(made)), sent(all.size()) {}

    friend bool operator==(const world& a, const world& b) {
        return a.at.now == b.at.now && a.faults == b.faults && a.at.store == b.at.store &&
               a.sent == b.sent && a.late == b.late && a.all == b.all;
    }
    // Worlds that differ mostly have other next requests.
    std::uint64_t hash() const {
        std::uint64_t made = static_cast<std::uint64_t>(at.now.time_since_epoch().count()) +
                             at.store.writes() * 8 + late.size();
        for (const Component& each : all) {
            Component copy = each;
            const auto next = copy.poll_request(at.now);
            made = joinery::wire::mix(made, next ? next->id * 4 + next->version * 64 +
                                                       static_cast<std::uint64_t>(next->what)
                                                 : 0);
            if (next)
                made = joinery::wire::mix(
                    made, joinery::wire::content_hash64(std::as_bytes(std::span(next->value))));
        }
        return made;
    }
};

/// All that can happen next, in every order, to a depth.
///
/// Value      a step is a call with its answer, or a write alone whose answer comes later, never,
///            or before the write happens; or a second that passes; or what `commands` adds. Equal
///            worlds of one depth are looked at once.
template <class Component>
class search {
public:
    using its_world = world<Component>;

    std::function<bool(const its_world&)> is_right;
    std::function<void(const its_world&, std::vector<its_world>&)> commands;
    int max_faults = 2;
    std::size_t worlds = 0;
    std::size_t wrong = 0;    ///< of these
    std::size_t given_up = 0; ///< writes whose component had stopped waiting

    void run(const its_world& from, int depth) {
        std::vector<its_world> layer{from};
        for (; depth > 0; --depth) {
            next_.clear();
            places_.clear();
            for (const its_world& each : layer) expand(each);
            layer.swap(next_);
        }
    }

private:
    using request = coordination::request;

    void add(its_world made) {
        auto& same = places_[made.hash()];
        for (const std::size_t each : same)
            if (next_[each] == made) return;
        same.push_back(next_.size());
        ++worlds;
        wrong += is_right(made) ? 0U : 1U;
        next_.push_back(std::move(made));
    }
    void expand(const its_world& from) {
        for (std::size_t i = 0; i < from.all.size(); ++i) {
            if (from.sent[i])
                answer(from, i);
            else
                ask(from, i);
        }
        for (std::size_t i = 0; i < from.late.size(); ++i) {
            its_world made = from;
            coordination::call(made.at.store, made.late[i], {});
            made.late.erase(made.late.begin() + static_cast<std::ptrdiff_t>(i));
            ++given_up;
            add(std::move(made));
        }
        its_world later = from;
        later.at.now += std::chrono::seconds(1);
        add(std::move(later));
        std::vector<its_world> more;
        if (commands) commands(from, more);
        for (its_world& each : more) add(std::move(each));
    }
    void answer(const its_world& from, std::size_t i) {
        its_world made = from;
        const auto asked = *std::exchange(made.sent[i], std::nullopt);
        made.all[i].receive(asked, coordination::call(made.at.store, asked, {}), made.at.now);
        add(std::move(made));
    }
    void ask(const its_world& from, std::size_t i) {
        its_world made = from;
        const auto asked = made.all[i].poll_request(made.at.now);
        if (!asked) return;
        if (asked->what != request::kind::write) {
            const auto got = coordination::call(made.at.store, *asked, {});
            if (got.what == coordination::outcome::unchanged) return;
            made.all[i].receive(*asked, got, made.at.now);
            add(std::move(made));
            return;
        }
        if (made.faults < max_faults) {
            its_world slow = made;
            ++slow.faults;
            slow.sent[i] = asked;
            add(std::move(slow));
            for (const bool happens_first : {true, false}) {
                its_world lost = made;
                ++lost.faults;
                if (happens_first)
                    coordination::call(lost.at.store, *asked, {});
                else
                    lost.late.push_back(*asked);
                lost.all[i].receive(*asked, {}, lost.at.now);
                add(std::move(lost));
            }
        }
        made.all[i].receive(*asked, coordination::call(made.at.store, *asked, {}), made.at.now);
        add(std::move(made));
    }

    std::vector<its_world> next_;
    std::unordered_map<std::uint64_t, std::vector<std::size_t>> places_;
};

/// JOINERY_DEPTH, or `otherwise`.
inline int depth(int otherwise) {
    const char* text = std::getenv("JOINERY_DEPTH");
    return text == nullptr ? otherwise : std::atoi(text);
}

} // namespace coordination_test
