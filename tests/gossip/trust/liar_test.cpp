// SPDX-License-Identifier: Apache-2.0
#include "../support/circle.hpp"

#include <gossip/prometheus.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

// Members send well-formed messages of all kinds, with numbers near those that the engine knows.
namespace liar_test {

using namespace circle_test;

namespace {

class lies {
public:
    explicit lies(std::uint64_t seed) : at(settings(seed), 3), chance_(seed) {}

    void step() {
        for (std::uint64_t n = below(4) == 0 ? below(6) : 0; n > 0; --n)
            at.write(text().substr(0, 2000)); // below max_blob
        for (std::uint64_t n = 1 + below(3); n > 0; --n) lie(below(3));
        at.listen();
        if (below(3) == 0) at.run_for(10ms * static_cast<int>(amount(100)));
        for (puppet& each : at.all) {
            for (const auto& message : each.heard) hear(message);
            each.heard.clear();
        }
        for (const auto& each : at.events())
            trace = wire::mix(trace + static_cast<unsigned>(each.kind), each.amount);
    }
    void note_counters() {
        const auto all = gossip::to_prometheus(at.it.statistics(), "it", at.it.lags());
        trace = wire::mix(trace, wire::content_hash64(std::as_bytes(std::span(all))));
    }

    circle at;
    std::uint64_t trace = 0;

private:
    static gossip::config settings(std::uint64_t seed) {
        auto made = settings_of("it");
        if (seed % 2 == 0) return made;
        made.max_datagram = 600;
        made.relay_bytes = made.bulk_bytes = 8000;
        made.max_blob = 2500;
        made.max_pulls = made.max_outgoing = 70;
        return made;
    }
    std::uint64_t below(std::uint64_t n) { return chance_.below(n); }
    std::uint64_t amount(std::uint64_t most) { return below(below(8) == 0 ? most : 5); }
    std::string text() {
        const std::string name = std::to_string(below(1000));
        return name + std::string(below(2) == 0 ? amount(4000) : below(300), 'x');
    }
    detail::item_key key() {
        if (below(2) == 0) return {{1 + amount(100)}, amount(300)};
        return {at.it.self(), below(at.it.statistics().items_made + 3)};
    }
    std::vector<detail::item_range> ranges() {
        std::vector<detail::item_range> all(1 + amount(300));
        for (auto& each : all) {
            const auto first = key();
            each = {first.origin, first.sequence, first.sequence + amount(600)};
        }
        return all;
    }
    std::vector<crdt::entry_id> ids() {
        const auto known = ids_of(at.it.state(), settings_of("it"));
        std::vector<crdt::entry_id> all(1 + amount(400));
        for (auto& each : all)
            each = known.empty() || below(3) != 0 ? chance_.next() : known[below(known.size())];
        return all;
    }
    // Mostly a delta; else no bytes, a context, or damaged bytes.
    std::vector<std::byte> part() {
        auto bytes = wire::encode_nested(theirs_.add(writer, text()));
        const auto how = below(8);
        if (how == 0) bytes.clear();
        if (how == 1) bytes.pop_back();
        return how == 2 ? wire::encode_nested(crdt::context(theirs_)) : bytes;
    }

    void lie(std::size_t from) {
        const auto say = [&](const auto& message) {
            trace = wire::mix(trace, static_cast<unsigned>(at.say(from, message).status));
        };
        const auto bytes = part();
        const auto small = static_cast<std::uint8_t>(below(4));
        switch (below(12)) {
            case 0: return say(detail::advert_message{ranges()});
            case 1: return say(detail::pull_message{small, ranges()});
            case 2: return say(detail::items_message{{{key(), bytes}, {wanted_, bytes}}});
            case 3: return say(detail::digest_message{{small, below(2), below(2)}, ranges()});
            case 4: {
                detail::ask_message ask{ids(), bytes};
                if (small == 0) ask.held = {};
                while (small == 0 && ask.held_by_entry.size() < ask.ids.size())
                    ask.held_by_entry.push_back(bytes);
                return say(ask);
            }
            case 5:
                return say(detail::answer_message{bytes, small == 0 ? detail::bytes_view(bytes)
                                                                    : detail::bytes_view()});
            case 6: return say(detail::context_message{small / 3U, at.it.root(), bytes});
            case 7: return say(detail::fields_message{1, {{small / 2U, 1, 1}, {0, 2, 2}}});
            case 8: return say(differences());
            case 9: return say(wants());
            case 10:
                blob_ = detail::encode_message(detail::answer_message{bytes});
                return say(detail::offer_message{wire::content_digest(blob_), blob_.size()});
            default:
                const auto offset = blob_.size() / 2 * (small % 2U);
                const auto piece = std::span(blob_).subspan(offset);
                return say(detail::piece_message{wire::content_digest(blob_), offset, piece});
        }
    }
    detail::differences_message differences() {
        detail::differences_message made;
        for (const auto id : ids()) made.entries.push_back({id, below(4) == 0 ? 0U : 1U});
        return made;
    }
    detail::want_message wants() {
        detail::want_message made{offered_.digest, {}};
        for (auto n = 1 + amount(200); n > 0; --n)
            made.ranges.push_back({offered_.length + 2 - amount(offered_.length), amount(5000)});
        return made;
    }

    void hear(std::span<const std::byte> message) {
        trace = wire::mix(trace, wire::content_hash64(message));
        const auto what = static_cast<detail::kind>(message[0]);
        if (what == detail::kind::offer) detail::decode_body(message.subspan(1), {}, offered_);
        detail::pull_message pull;
        if (what == detail::kind::pull && detail::decode_body(message.subspan(1), {}, pull))
            wanted_ = {pull.ranges[0].origin, pull.ranges[0].lo};
    }

    gossip::random chance_;
    state theirs_;
    std::vector<std::byte> blob_;
    detail::offer_message offered_;
    detail::item_key wanted_;
};

} // namespace

TEST_CASE("an engine keeps its caps among members that lie, and answers as recorded") {
    std::uint64_t all = 0;
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
        CAPTURE(seed);
        lies run(seed);
        for (int step = 0; step < 400; ++step) {
            run.step();
            const auto now = run.at.it.statistics();
            REQUIRE(now.outgoing <= now.outgoing_max);
            REQUIRE(now.pulls_waiting <= now.pulls_waiting_max);
            REQUIRE(now.relay_bytes <= now.relay_bytes_max);
        }
        CHECK(run.at.largest <= (seed % 2 == 0 ? 1400 : 600));
        CHECK(run.at.it.live_count() == 3);
        run.note_counters();
        all = wire::mix(all, run.trace);
    }
    CHECK_MESSAGE(all == 17113060192505256183U, "see Recorded runs in tests/README.md");
}

} // namespace liar_test
