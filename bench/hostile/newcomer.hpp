// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "outsider.hpp"

#include <crdt/entries.hpp>
#include <merkle/index.hpp>
#include <merkle/reconciler.hpp>
#include <wire/codec.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace joinery::bench::hostile {

enum class beside { nobody, one_that_stalls, one_that_floods };

/// A member that knows of every entry, and gives none.
class idler {
public:
    idler(const state& all, gossip_test::puppet& as)
        : as_(as), entries_(gossip_test::ids_of(all, config_of(6))) {}

    /// Tells of all entries in another version, of as many that there are not, and of blobs.
    void promise() {
        tell(entries_);
        std::vector<crdt::entry_id> invented(entries_.size());
        for (auto& each : invented) each = chance_.next();
        tell(invented);
        for (int each = 0; each < 4; ++each)
            as_.say(detail::offer_message{{chance_.next(), chance_.next()}, std::size_t{1} << 20U});
        detail::advert_message news;
        for (int each = 0; each < 40; ++each)
            news.adverts.push_back({{chance_.next()}, 1, 1 + chance_.below(1000)});
        as_.say(news);
    }
    /// Asks for everything as well.
    void demand() {
        const auto nothing = wire::encode_nested(state{});
        for (std::size_t from = 0; from < entries_.size(); from += 150)
            as_.say(detail::ask_message{part(entries_, from, 150), nothing});
        const merkle::index empty{wire::keyed_hasher(config_of(6).secret)};
        merkle::reconciler<merkle::index> asking(chance_.next());
        asking.start(empty);
        while (const auto frame = asking.poll(empty)) as_.say(detail::question_message{0, *frame});
    }

private:
    using ids = std::vector<crdt::entry_id>;
    static ids part(const ids& of, std::size_t from, std::size_t most) {
        const auto first = of.begin() + static_cast<std::ptrdiff_t>(from);
        return {first, first + static_cast<std::ptrdiff_t>(std::min(most, of.size() - from))};
    }
    void tell(const ids& of) {
        for (std::size_t from = 0; from < of.size(); from += 100) {
            detail::differences_message said{0, 1, {}};
            for (const crdt::entry_id id : part(of, from, 100)) said.entries.push_back({id, 7});
            as_.say(said);
        }
    }

    gossip_test::puppet& as_;
    std::vector<crdt::entry_id> entries_;
    gossip::random chance_{5};
};

/// Simulated seconds until a newcomer has 1,000 entries and a value above a datagram, from three
/// members that still have the updates themselves, or only the state.
inline double time_to_join(std::uint64_t seed, bool has_updates, beside whom) {
    constexpr std::size_t entries = 1000;
    line on(seed);
    on.nearest = 20ms;
    on.farthest = 40ms;
    for (std::size_t node = 0; node < 3; ++node) {
        auto settings = config_of(node);
        if (!has_updates) settings.relay_bytes = 100;
        on.engines.emplace(address_of(node), engine(settings, 100 * seed + node));
    }
    if (whom != beside::nobody) on.puppets.emplace(address_of(6), config_of(6));
    on.run_for(5s);
    engine& writer = on.engines.at(address_of(0));
    const auto add = [&](const std::string& text) {
        writer.update([&](state& all, auto self) { return all.add(self, text); });
    };
    for (std::size_t each = 1; each < entries; ++each) {
        add("a text of the usual length " + std::to_string(each));
        if (each % 10 == 0) on.run_for(10ms);
    }
    add(std::string(5000, 'x'));
    on.run_for(20s);

    const auto start = on.now;
    const engine& newcomer =
        on.engines.emplace(address_of(3), engine(config_of(3), seed)).first->second;
    const auto is_done = [&] { return newcomer.state().size() == entries; };
    if (whom == beside::nobody) {
        on.run_until(is_done, 60s);
    } else {
        idler liar(writer.state(), on.puppets.at(address_of(6)));
        const bool floods = whom == beside::one_that_floods;
        for (; !is_done() && on.now < start + 60s; on.run_for(floods ? 10ms : 100ms)) {
            liar.promise();
            if (floods) liar.demand();
        }
    }
    return std::chrono::duration<double>(on.now - start).count();
}

inline double mean_time_to_join(beside whom) {
    constexpr std::uint64_t each = 12;
    double sum = 0;
    for (std::uint64_t seed = 1; seed <= each; ++seed)
        for (const bool has_updates : {false, true}) sum += time_to_join(seed, has_updates, whom);
    return sum / (2 * each);
}

} // namespace joinery::bench::hostile
