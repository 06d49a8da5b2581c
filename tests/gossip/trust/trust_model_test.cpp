// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../support/members.hpp"
#include "../support/open_line.hpp"
#include "../support/trust_model.hpp"

#include <crdt/or_set.hpp>
#include <gossip/engine.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace trust_model_test {

using namespace gossip_test;

namespace {

namespace detail = joinery::gossip::detail;
using state = joinery::crdt::or_set<std::string>;
using engine = gossip::engine<state>;

// Engines and the model under one random schedule: processes start, stop, start again, move and
// take each other's places; the secret changes; datagrams are lost, doubled and late. Somebody on
// the line sends all of them again, and a member lies.
class world {
public:
    explicit world(std::uint64_t seed) : on_(seed) {
        for (int each = 0; each < 6; ++each)
            places_.push_back("10.0.0." + std::to_string(each) + ":7117");
        on_.loss = chance().below(3) * 50;
        on_.doubles = 20;
        on_.most_seen = 50'000;
        on_.on_sent = [this](const auto& sent) { model_.make(digest_of(sent.bytes)); };
        on_.on_arrived = [this](const auto& next, bool taken, bool by_line) {
            judge(next, taken, by_line);
        };
        for (std::size_t each = 0; each < 4; ++each) start(places_[each]);
        gossip::config liar = settings(0, liars_place_, {8, 7, 6, 5, 4, 3, 2, 1});
        on_.puppets.emplace(liars_place_, liar);
    }

    // What differs from the model in the end; empty if nothing does.
    std::string run() {
        for (std::uint64_t left = 10 + chance().below(30); left > 0; --left) {
            act();
            pass(chance().below(10));
        }
        on_.loss = on_.doubles = 0;
        for (std::size_t seed = 0; seed < 2; ++seed)
            if (!model_.there().contains(places_[seed])) start(places_[seed]);
        pass(100);
        if (!on_.run_until([&] { return wrong_lists().empty(); }, 60s)) return wrong_lists();
        loses_ = false;
        for (int part = 0; part < 50 && wrong_.empty(); ++part) { // lies alone displace nobody
            pass(1);
            wrong_ = wrong_lists();
        }
        if (refused_ > 3) wrong_ += "datagrams are refused that are meant for who gets them; ";
        return wrong_ + wrong_keys() + wrong_data() + wrong_lists() + wrong_bytes();
    }

private:
    static constexpr std::size_t silent_places = 20;

    gossip::random& chance() { return on_.chance; }
    static std::string silent(std::uint64_t place) { return "1.1.1.1:" + std::to_string(place); }
    static std::vector<std::byte> secret(int key) {
        return std::vector<std::byte>(16, static_cast<std::byte>(key));
    }

    static std::uint64_t digest_of(const std::vector<std::byte>& bytes) {
        return joinery::wire::content_hash64(bytes);
    }
    void judge(const open_line<engine>::datagram& next, bool taken, bool by_line) {
        const auto what =
            next.bytes.empty()
                ? detail::kind::hello
                : static_cast<detail::kind>(next.bytes[0] & ~detail::link::whole_flag);
        if (detail::is_greeting(what)) return; // these may come again
        const std::uint64_t digest = digest_of(next.bytes);
        if (taken && !model_.take(digest, next.to))
            wrong_ = next.to + " takes what is not meant for it now; ";
        if (!taken && by_line && !loses_ && next.from != liars_place_ && model_.is_open(digest))
            ++refused_;
    }

    gossip::config settings(std::uint64_t life, const std::string& place,
                            const trust_model::keys& keys) {
        gossip::config made;
        made.name = "n" + std::to_string(chance().below(5)); // some have the same one
        if (life % 2 == 0) made.address = place;             // others do not know where they are
        made.incarnation = life;
        made.seeds = {places_[0], places_[1]};
        made.interval = 50ms;
        made.max_peers = 12; // so that they forget some
        made.secret = secret(keys.front());
        for (std::size_t each = 1; each < keys.size(); ++each)
            made.accepted_secrets.push_back(secret(keys[each]));
        for (auto& each : made.entropy) each = static_cast<std::byte>(chance().next());
        return made;
    }
    void start(const std::string& place) {
        const std::uint64_t life = ++lives_;
        model_.start(place, {life, keys_});
        on_.engines.insert_or_assign(place, engine(settings(life, place, keys_), life));
    }
    void move(const std::string& from, const std::string& to) {
        auto moved = on_.engines.extract(from);
        if (model_.there().at(from).life % 2 == 0) moved.mapped().set_address(to);
        moved.key() = to;
        on_.engines.erase(to);
        on_.engines.insert(std::move(moved));
        model_.move(from, to);
    }
    // Everybody gets the new secret beside the old one first.
    void change_keys() {
        for (const auto& [place, each] : model_.there())
            if (each.has != keys_) return start(std::string(place));
        if (keys_.size() == 2)
            keys_.pop_back();
        else if (keys_.front() < 8)
            keys_.insert(keys_.begin(), keys_.front() + 1);
    }
    void act() {
        const std::string& place = places_[chance().below(places_.size())];
        const std::string& other = places_[chance().below(places_.size())];
        if (!model_.there().contains(place)) return start(place);
        switch (chance().below(6)) {
            case 0: return start(place);
            case 1:
                model_.stop(place);
                on_.engines.erase(place);
                return;
            case 2:
            case 3:
                if (place != other) move(place, other);
                return;
            default: change_keys();
        }
    }
    void pass(std::uint64_t parts) {
        for (; parts > 0; --parts) {
            on_.run_for(100ms);
            for (int each = 0; each < 15; ++each) {
                const std::string from = silent(silent_places + chance().below(silent_places));
                const auto sent = send_again(on_, places_, from);
                if (sent.from == from) model_.name(from, sent.bytes.size());
            }
            lie();
            for (const auto& [place, each] : on_.engines)
                for (const gossip::peer& peer : each.members())
                    if (peer.address != liars_place_ &&
                        !model_.was_there(peer.incarnation, peer.address))
                        wrong_ = place + " lists somebody who was never there; ";
        }
    }

    static joinery::wire::mac key_of(int key) {
        return joinery::wire::mac::derived(
            secret(key), joinery::wire::content_hash64(detail::bytes_of("joinery")));
    }
    // The member knows the secret, who is there, and what is sent to it.
    void lie() {
        const auto known = on_.puppets.at(liars_place_).met();
        if (known.empty()) return;
        const auto any = [&] { return known[chance().below(known.size())]; };
        std::vector<std::string> of{any().second, any().second,
                                    silent(chance().below(silent_places))};
        detail::hints_message hints;
        for (const std::string& each : of) {
            const std::uint64_t run = chance().chance(1, 4) ? chance().next() : any().first;
            const auto is = static_cast<detail::hint::state>(chance().below(3));
            hints.hints.push_back({run, is, each});
        }
        const std::size_t told = on_.puppets.at(liars_place_).say(hints);
        model_.name(of.back(), told * (8 + 1 + 1 + of.back().size()));
        // In the name of another one, wherever that is said to be.
        const auto& [asker, nonce] = on_.puppets.at(liars_place_).asked;
        of.back() = silent(2 * silent_places + chance().below(silent_places));
        for (const auto what : {detail::kind::hello, detail::kind::welcome}) {
            detail::greeting said;
            said.what = what;
            said.run = any().first;
            said.nonce = nonce;
            said.address = of[chance().below(3)];
            const auto datagram = said.sealed(key_of(keys_.back()));
            if (said.address == of.back()) model_.name(of.back(), datagram.size());
            on_.hand_over({any().second, asker, datagram});
        }
        speak_for(any().first, any().second);
    }
    // What the one lied to has told the liar does not prove that it is somebody else.
    void speak_for(std::uint64_t run, const std::string& place) {
        const auto& cookies = on_.puppets.at(liars_place_).cookies;
        for (const auto& [to, cookie] : cookies) {
            detail::link forged;
            forged.agree(key_of(keys_.back()), chance().next(), cookie);
            const detail::link::end self{run, place};
            const auto message = detail::encode_message(detail::hints_message{});
            std::vector<std::byte> datagram(forged.size_of(self, message));
            forged.seal(self, message, datagram);
            if (place != liars_place_ && to != place) on_.hand_over({place, to, datagram});
        }
    }

    std::string wrong_lists() const {
        for (const auto& [place, each] : on_.engines) {
            trust_model::listed has;
            for (const gossip::peer& peer : each.members())
                if (peer.live() && peer.address != liars_place_)
                    has.emplace(peer.incarnation, peer.address);
            const auto must = model_.must_list(place), may = model_.may_list(place);
            if (!std::includes(has.begin(), has.end(), must.begin(), must.end()))
                return place + " lacks a member; ";
            if (!std::includes(may.begin(), may.end(), has.begin(), has.end()))
                return place + " lists a member that is not there; ";
        }
        return {};
    }
    // Two that use an older secret than the first one has try the newest one with each ping.
    std::string wrong_keys() {
        on_.run_for(5s); // the last lies are followed
        on_.seen.clear();
        on_.most_seen = 100'000;
        on_.run_for(10s);
        std::map<std::pair<std::string, std::string>, int> greets; // more than it pings
        std::map<std::string, std::uint32_t> runs;
        for (const auto& each : on_.seen) {
            const auto what = static_cast<detail::kind>(each.bytes[0]);
            if (what == detail::kind::ping) runs[each.from] = detail::link::sender_in(each.bytes);
            greets[{each.from, each.to}] += what == detail::kind::hello;
            greets[{each.from, each.to}] -= what == detail::kind::ping;
        }
        for (const auto& [place, each] : on_.engines) {
            const auto all = each.members();
            for (const gossip::peer& peer : all) {
                // Where somebody is dead it looks for him.
                if (peer.address == liars_place_ ||
                    std::any_of(all.begin(), all.end(), [&](const gossip::peer& other) {
                        return !other.live() && other.address == peer.address;
                    }))
                    continue;
                const bool newest =
                    model_.key_of(place, peer.address) == model_.there().at(place).has.front();
                const bool seeks = !newest && runs[place] > runs[peer.address];
                if (seeks != (greets[{place, peer.address}] >= 0))
                    return place + " and " + peer.address + " use another key; ";
            }
        }
        return {};
    }
    std::string wrong_data() {
        for (auto& [place, each] : on_.engines)
            each.update([&](state& all, auto self) { return all.add(self, place); });
        on_.run_for(10s);
        for (const auto& [place, each] : on_.engines)
            for (const auto& [life, from] : model_.must_list(place))
                if (!each.state().contains(from)) return (place + " does not hear ").append(from);
        return {};
    }
    std::string wrong_bytes() const {
        for (std::size_t each = 0; each < 3 * silent_places; ++each) {
            const auto sent = on_.sent_to.find(silent(each));
            if (sent != on_.sent_to.end() && sent->second > model_.may_draw(sent->first))
                return sent->first + " has never spoken and gets " + std::to_string(sent->second) +
                       " bytes for " + std::to_string(model_.may_draw(sent->first) / 3) + "; ";
        }
        return {};
    }

    const std::string liars_place_ = "10.0.0.9:7117";
    open_line<engine> on_;
    std::vector<std::string> places_;
    trust_model model_{{"10.0.0.0:7117", "10.0.0.1:7117"}};
    trust_model::keys keys_{1};
    std::uint64_t lives_ = 0;
    std::string wrong_; // what was seen on the way
    bool loses_ = true;
    int refused_ = 0;
};

} // namespace

TEST_CASE("whatever happens, engines and the rules of trust come to the same (rule N4)") {
    for (const std::uint64_t seed : scenario_seeds(20)) {
        INFO("JOINERY_SEED=" << seed);
        CHECK(world(seed).run() == "");
    }
}

} // namespace trust_model_test
