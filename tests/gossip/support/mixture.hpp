// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "members.hpp"
#include "shared_state.hpp"

#include <gossip/prometheus.hpp>
#include <gossip/random.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

// Everything that can happen to a cluster at the same time, in an order that a seed decides.
namespace mixture_test {

using namespace gossip_test;

// Two versions of one program.
struct older {
    BOOST_HANA_DEFINE_STRUCT(older, (crdt::g_counter, hits), (crdt::or_set<std::string>, tags),
                             (crdt::lww_register<std::string>, page));
    bool operator==(const older&) const = default;
};
struct newer {
    BOOST_HANA_DEFINE_STRUCT(newer, (crdt::g_set<std::string>, added), (crdt::g_counter, hits),
                             (crdt::or_set<std::string>, tags),
                             (crdt::lww_register<std::string>, page));
    bool operator==(const newer&) const = default;
};

// A program of one of them, its clock, and the way from it to the others.
class process {
public:
    template <class State>
    explicit process(gossip::engine<State> made) : it_(std::move(made)) {}

    std::size_t path = 65'536; // larger datagrams get lost
    gossip::duration ahead{0}; // of its clock

    template <class F>
    decltype(auto) with(F f) {
        return std::visit(f, it_);
    }
    template <class F>
    decltype(auto) with(F f) const {
        return std::visit(f, it_);
    }

    void receive(std::string_view from, std::span<const std::byte> bytes, gossip::time_point now) {
        with([&](auto& it) { it.receive(from, bytes, now + ahead); });
    }
    void tick(gossip::time_point now) {
        looked_ = now;
        with([&](auto& it) { it.tick(now + ahead); });
    }
    // It looks once a second, whatever its clock says.
    gossip::time_point next_deadline() const {
        const auto due = with([](const auto& it) { return it.next_deadline(); });
        if (due == gossip::time_point::min()) return due;
        return std::min(due - ahead, looked_ + 1s);
    }
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        while (auto next = with([&](auto& it) { return it.poll_outgoing(buffer); }))
            if (next->size <= path) return next;
        return std::nullopt;
    }

private:
    std::variant<gossip::engine<older>, gossip::engine<newer>> it_;
    gossip::time_point looked_{};
};

// What can happen in a run.
struct mixture_plan {
    bool secrets, confirms, versions, narrow, jumps, moves, fixed, full, copies;

    explicit mixture_plan(gossip::random& chance)
        : secrets(chance.chance(1, 2)),
          confirms(chance.chance(1, 3)),
          versions(chance.chance(1, 2)),
          narrow(chance.chance(1, 3)),
          jumps(chance.chance(1, 2)),
          moves(chance.chance(1, 2)),
          fixed(chance.chance(1, 4)),
          full(chance.chance(1, 3)),
          copies(chance.chance(1, 4)) {}
    std::string text() const {
        std::string all;
        const auto add = [&](bool is, const char* what) { all += is ? what : ""; };
        add(secrets, "secrets ");
        add(confirms, "confirms ");
        add(versions, "versions ");
        add(narrow, "narrow ");
        add(jumps, "jumps ");
        add(moves, "moves ");
        add(fixed, "fixed ");
        add(full, "full ");
        add(copies, "copies ");
        return all;
    }
};

// Six programs at ten addresses.
class mixture {
    gossip::random chance_;

public:
    mixture_plan plan; // drawn first
    static constexpr std::size_t people = 6, places = 10;

    explicit mixture(std::uint64_t seed)
        : chance_(seed * 7919), plan(chance_), net_(seed, rough()), all_(people) {
        for (std::size_t place = 0; place < places; ++place) {
            net_.add(address_of(place), process(gossip::engine<older>(config_of(0, 2), 1)));
            net_.stop(place);
        }
        for (std::size_t who = 0; who < people; ++who) start(who);
    }

    void run(std::size_t steps) {
        for (std::size_t step = 0; step < steps; ++step) {
            happen();
            pass(chance_.chance(1, 8) ? 1s * static_cast<int>(chance_.below(30))
                                      : 1ms * static_cast<int>(chance_.below(1500)));
        }
    }
    // The network is good, and everybody runs with the newest secret.
    void end() {
        net_.heal();
        net_.set_faults({});
        for (std::size_t who = 0; who < people; ++who) {
            if (runs(who) && (all_[who].leaves || secret_at(all_[who].stage) != secret_at(stage_)))
                stop(who);
            if (!runs(who)) start(who);
        }
    }
    bool settles(gossip::duration longest) {
        const auto until = net_.now() + longest;
        while (!is_exact() && net_.now() < until) pass(200ms);
        return is_exact();
    }
    // What has happened to members since it was asked last.
    std::size_t changes() {
        std::size_t count = 0;
        for (const auto& each : all_)
            for (const auto& told : events_of(each.place))
                count += told.kind <= event_kind::member_changed ? 1U : 0U;
        return count;
    }
    std::uint64_t bytes_sent() const { return net_.bytes_sent(); }
    // A digest of all datagrams and counters. Precondition: everybody runs.
    std::uint64_t trace() const {
        std::string counters;
        for (std::size_t who = 0; who < people; ++who)
            at(who).with([&](const auto& it) { counters += to_prometheus(it.statistics(), ""); });
        return wire::mix(net_.trace(), wire::content_hash64(std::as_bytes(std::span(counters))));
    }
    // Each of them writes.
    void write_all() {
        for (std::size_t who = 0; who < people; ++who) keep(who);
    }
    // Everybody has what was written, and sees all others and nobody else.
    bool is_exact() const { return wrong().empty(); }
    std::string wrong() const {
        for (std::size_t who = 0; who < people; ++who) {
            if (!runs(who)) return all_[who].name + " does not run";
            if (shown(who) != shown(0)) return all_[who].name + " has another state";
            const std::string lacks = lacking(who);
            if (!lacks.empty()) return all_[who].name + lacks;
            const bool has = at(who).with([&](const auto& it) {
                for (const auto& each : kept_)
                    if (!it.state().tags.contains(each)) return false;
                return it.state().hits.value() == hits_;
            });
            if (!has && !plan.copies) return all_[who].name + " has lost something";
        }
        return {};
    }
    void pass(gossip::duration length) {
        for (const auto until = net_.now() + length; net_.now() < until;) {
            net_.run_for(std::min<gossip::duration>(200ms, until - net_.now()));
            if (plan.confirms)
                for (const auto& each : all_) events_of(each.place);
        }
    }

private:
    static constexpr std::size_t nowhere = places;
    struct person {
        std::string name;
        std::size_t place = nowhere;
        std::uint64_t incarnation = 0;
        unsigned stage = 0; // of the secrets, when it was started
        bool leaves = false;
        std::vector<std::byte> saved;
        std::optional<process> image;
    };

    testing::faults rough() {
        testing::faults made{0, 0, 1ms, 5ms};
        made.loss = static_cast<std::uint32_t>(chance_.below(4) * 100);
        made.duplication = static_cast<std::uint32_t>(chance_.below(200));
        made.delay_max = 5ms + 1ms * static_cast<int>(chance_.below(200));
        return made;
    }
    bool runs(std::size_t who) const { return all_[who].place != nowhere; }
    process& at(std::size_t who) { return net_.engine(all_[who].place); }
    const process& at(std::size_t who) const { return net_.engine(all_[who].place); }
    static std::string secret_at(unsigned stage) { return "s" + std::to_string((stage + 1) / 2); }

    gossip::config settings(std::size_t who) {
        gossip::config made;
        made.name = all_[who].name;
        made.address = address_of(all_[who].place);
        made.incarnation = all_[who].incarnation;
        made.seeds = {address_of(0), address_of(1)};
        made.secret = secret_of(secret_at(stage_));
        if (stage_ % 2 == 1) made.accepted_secrets = {secret_of(secret_at(stage_ - 1))};
        made.max_datagram = 400 + chance_.below(1000);
        made.relay_bytes = std::size_t{500} << chance_.below(12);
        made.confirm_joins = plan.confirms;
        made.membership = !plan.fixed || who != people - 1;
        if (plan.full) made.max_peers = people - 1;
        for (std::byte& each : made.entropy) each = static_cast<std::byte>(chance_.below(256));
        return made;
    }
    std::size_t free_place() {
        std::size_t place = 1 + chance_.below(places - 1);
        while (net_.running(place)) place = 1 + chance_.below(places - 1);
        return place;
    }
    // The first one stays where the others look for it.
    void start(std::size_t who) {
        person& it = all_[who];
        it.name = "p" + std::to_string(who);
        it.place = who == 0 ? 0 : free_place();
        it.stage = stage_;
        it.leaves = false;
        it.image.reset();
        ++it.incarnation;
        if (plan.versions && chance_.chance(1, 2))
            start<newer>(it, settings(who));
        else
            start<older>(it, settings(who));
    }
    template <class State>
    void start(const person& it, const gossip::config& settings) {
        gossip::engine<State> made(settings, chance_.next());
        if (!it.saved.empty()) made.restore(it.saved, it.incarnation);
        process whole(std::move(made));
        if (plan.narrow) whole.path = 500;
        net_.restart(it.place, std::move(whole));
    }
    void stop(std::size_t who) {
        all_[who].saved = at(who).with([](const auto& it) { return it.snapshot(); });
        net_.stop(std::exchange(all_[who].place, nowhere));
    }

    void happen() {
        const std::size_t who = chance_.below(people);
        const std::uint64_t what = chance_.below(20);
        if (what == 0 && !std::exchange(is_cut_, !is_cut_)) {
            net_.partition({{0, 2, 4, 6, 8}, {1, 3, 5, 7, 9}});
        } else if (what == 0) {
            net_.heal();
        } else if (!runs(who)) {
            start(who);
        } else if (what < 3) {
            stop(who);
        } else if (what == 3) {
            leave(who);
        } else if (what == 4 && plan.moves && who != 0 && !all_[who].leaves) {
            move(who);
        } else if (what == 5 && plan.jumps) {
            at(who).ahead += 1min * (static_cast<int>(chance_.below(600)) - 300);
        } else if (what == 6 && plan.secrets) {
            change_secret();
        } else if (what == 7 && plan.copies) {
            resume(who);
        } else if (what == 8) {
            at(who).with([&](auto& it) { it.set_metadata({static_cast<std::byte>(what)}); });
        } else {
            write(who, what);
        }
    }
    void leave(std::size_t who) {
        all_[who].leaves = true;
        at(who).with([](auto& it) { it.leave(2s); });
        keep(who);
        pass(1ms * static_cast<int>(chance_.below(3000)));
        keep(who);
        if (chance_.chance(1, 2)) at(who).with([](auto& it) { it.leave(1s); });
        if (chance_.chance(1, 2)) at(who).with([](auto& it) { it.leave(); });
    }
    void move(std::size_t who) {
        const std::size_t to = free_place();
        process it = std::as_const(net_).engine(all_[who].place);
        net_.stop(all_[who].place);
        it.with([&](auto& each) { each.set_address(address_of(to)); });
        all_[who].place = to;
        all_[who].image.reset();
        net_.restart(to, std::move(it));
    }
    // When all have the new one, the former one is not accepted any more, and so on.
    void change_secret() {
        for (const person& each : all_)
            if (each.place != nowhere && each.stage != stage_) return;
        ++stage_;
    }
    // A machine goes on from an image of its memory.
    void resume(std::size_t who) {
        person& it = all_[who];
        if (it.image)
            net_.restart(it.place, *std::exchange(it.image, std::nullopt));
        else if (!it.leaves)
            it.image = std::as_const(net_).engine(it.place);
    }
    void write(std::size_t who, std::uint64_t what) {
        if (what < 12) return keep(who);
        const std::string word = "w" + std::to_string(chance_.below(5));
        const std::uint64_t stamp = ++stamp_ << 16U;
        const std::string page(chance_.below(20'000), 'x');
        at(who).with([&](auto& it) {
            using state = std::remove_cvref_t<decltype(it.state())>;
            if (what == 12)
                it.update(&state::page,
                          [&](auto& at, auto self) { return at.assign(self, stamp, page); });
            else if (what < 16)
                it.update(&state::tags, [&](auto& all, auto self) { return all.add(self, word); });
            else if (what < 18)
                it.update(&state::tags,
                          [&](auto& all, auto self) { return all.remove(self, word); });
            else
                it.update(&state::hits, [](auto& all, auto self) { return all.increment(self); });
        });
        hits_ += what >= 18 ? 1 : 0;
    }
    void keep(std::size_t who) {
        const std::string word = "kept" + std::to_string(kept_.size());
        at(who).with([&](auto& it) {
            using state = std::remove_cvref_t<decltype(it.state())>;
            it.update(&state::tags, [&](auto& all, auto self) { return all.add(self, word); });
        });
        kept_.insert(word);
    }

    std::vector<std::byte> shown(std::size_t who) const {
        return at(who).with([](const auto& it) {
            older both;
            both.hits = it.state().hits;
            both.tags = it.state().tags;
            both.page = it.state().page;
            return wire::encode_nested(both);
        });
    }
    std::string lacking(std::size_t who) const {
        std::multiset<std::string> live, others;
        for (const auto& each : at(who).with([](const auto& it) { return it.members(); })) {
            if (each.status == member_status::alive) live.insert(each.name);
            if (each.status == member_status::suspect && (!plan.fixed || who != people - 1))
                return " suspects " + each.name;
        }
        for (std::size_t other = 0; other < people; ++other)
            if (other != who) others.insert(all_[other].name);
        if (live == others) return {};
        std::string text = " sees";
        for (const auto& each : live) text += " " + each;
        return text;
    }
    // With confirm_joins everybody may come in.
    std::vector<gossip::event> events_of(std::size_t place) {
        if (place == nowhere) return {};
        return net_.engine(place).with([](auto& it) {
            auto all = take_events(it);
            for (const auto& each : all)
                if (each.kind == event_kind::join_requested) it.admit(each.name, true);
            return all;
        });
    }

    testing::network<process> net_;
    std::vector<person> all_;
    std::set<std::string> kept_;
    std::uint64_t hits_ = 0;
    std::uint64_t stamp_ = 0;
    unsigned stage_ = 0;
    bool is_cut_ = false;
};

} // namespace mixture_test
