// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/aside.hpp"
#include "../../../containers/column.hpp"
#include "../../../containers/search_tree.hpp"
#include "failure_detector.hpp"
#include "member_search.hpp"
#include "path_search.hpp"
#include "roster_sync.hpp"
#include "silent_seeds.hpp"
#include "this_member.hpp"
#include "unmet_members.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Who is there. Nobody is believed about somebody else: what one member says of another is a hint,
/// and who hears it asks that one itself.
///
///     self        this process, its links and words
///     detector    who does not answer
///     paths       how large a datagram may be
///
/// Invariant  a member is listed while its own run answers questions of this process.
/// Cost       idle: a ping and an ack a period, of a size that no cluster's size changes.
/// Source     SWIM, Das et al. 2002; Lifeguard, Dadgar et al. 2017.
class members {
public:
    members(membership_config given, std::uint64_t seed) : self(std::move(given), seed) {}

    this_member self;
    failure_detector detector;
    path_search paths;
    std::uint64_t awakenings = 0; ///< after long pauses
    /// While it has a value, this collects the latest roster hash of each member.
    containers::aside<containers::tree_map<member_id, std::uint64_t>> reported_rosters;

    time_point now() const { return self.now(); }
    std::size_t live_count() const { return self.links.roster.live().size(); }
    std::vector<peer> list() const {
        std::vector<peer> made;
        self.links.roster.for_each([&](const member& each) {
            if (each.listed) made.push_back(each.known);
        });
        std::sort(made.begin(), made.end(), [](const peer& a, const peer& b) {
            return std::tie(a.name, a.address) < std::tie(b.name, b.address);
        });
        return made;
    }

    /// Time goes on to `at`; tick does what is due.
    void advance(time_point at) {
        if (!self.clock.started()) {
            self.links.begin(at);
            self.links.roster.count(self.links.self.run, true);
            if (self.settings.secret.empty()) self.tell(event_kind::network_open);
        }
        const duration missed = self.clock.missed();
        if (self.clock.advance(at, deadline(), self.settings.probe_interval)) {
            if (self.clock.missed() - missed > long_pause * self.settings.probe_interval) wake();
            ++self.counts.stalls;
            detector.degrade(2);
            if (self.clock.stalls_in_row() == 3 && !std::exchange(was_late_, true))
                self.tell(event_kind::called_late);
        }
    }
    void tick() {
        if (self.leaving) return;
        self.links.questions.expire(now() - self.settings.retry_interval);
        detector.tick(self);
        paths.tick(self, detector);
        if (now() >= next_gossip_) gossip();
        if (now() >= search_.deadline()) seek();
    }
    time_point deadline() const {
        if (self.leaving) return (time_point::max)();
        const bool gossips = is_telling_ || !detector.hints.empty();
        return (std::min)({search_.deadline(), detector.deadline(), paths.deadline(),
                           gossips ? next_gossip_ : (time_point::max)()});
    }

    /// What is left of a datagram once membership has had its part.
    struct incoming {
        member* from = nullptr; ///< a member; null: nothing is left
        kind what = kind::ping;
        bytes_view message;    ///< without its kind; of a ping or an ack what others have added
        std::size_t bytes = 0; ///< of all that was said; of a greeting those of the datagram
        /// Of a ping or an ack: a hash of the members that are live for its sender.
        std::uint32_t roster = 0;
    };
    enum receipt::status receive(std::string_view from, bytes_view datagram, incoming& into) {
        using status = enum receipt::status;
        links::arrival came;
        const status opened = self.links.receive(from, datagram, now(), came);
        if (came.refused_one) refuse(came.newcomer, came.crowds);
        if (!came.own_spelling.empty()) silent_seeds_.on_own_address(came.own_spelling);
        if (opened == status::stale) ++self.counts.stale;
        if (came.outdated && !std::exchange(is_outdated_, true))
            self.tell(event_kind::secret_outdated, std::string(from));
        if (came.other_state) self.report_other_state(from);
        const bool sealed = datagram.size() > 1 && datagram[1] == std::byte{'S'}; // see seal.hpp
        if (opened == status::unsupported && !sealed && !std::exchange(met_old_, true))
            self.tell(event_kind::old_protocol, std::string(from));
        if (opened == status::ok && is_greeting(came.what)) note_greeting(from, datagram);
        if (came.found != nullptr) welcomed(*came.found, came.trip);
        into.what = came.what;
        into.bytes = came.from == nullptr ? datagram.size() : came.message.size() + 1;
        if (opened != status::ok || came.from == nullptr) return opened;
        member& m = *came.from;
        m.known.last_heard = self.clock.told();
        m.heard = now();
        if (helper_ != nobody) detector.note_helper(m, helper_);
        into.message = came.message;
        if (is_membership(came.what)) {
            if (!handle(m, came.what, came.message, into)) return status::malformed;
        } else if (m.listed && m.known.status != member_status::dead) {
            into.from = &m;
            detector.note_payload(self, m, came.what, datagram.size());
        } else {
            ++self.counts.strangers;
        }
        return status::ok;
    }

    /// Says goodbye; questions are still answered with it.
    void leave() {
        if (std::exchange(self.leaving, true)) return;
        self.renew_words();
        for (int copy = 0; copy < 2; ++copy)
            for (const member_id each : self.links.roster.live())
                self.say(*self.find(each), kind::ack);
    }
    /// Is at this address with these data from now on. False, and nothing is changed, if a datagram
    /// has no room to say so.
    bool present(std::string address, std::vector<std::byte> metadata) {
        if (!self.fits(address, metadata)) return false;
        self.settings.metadata = std::move(metadata);
        if (self.settings.address != address) {
            self.settings.address = self.links.self.address = std::move(address);
            for (const member_id each : self.links.roster.live())
                self.hello(self.find(each)->known.address);
        }
        announce();
        return true;
    }
    /// Says something new of itself.
    void announce() {
        self.renew_words();
        is_telling_ = true;
        next_gossip_ = (std::min)(next_gossip_, now() + self.settings.gossip_interval);
    }
    /// Asks a member for those that this process has not met, without waiting for the next period.
    void sync_now() {
        if (live_count() != 0) sync_with(*self.find(self.links.roster.live().front()));
    }
    void sync_with(member& other) {
        if (!self.settings.hints) return;
        sync_ = {};
        sync_.begin(self, other);
    }
    void set_seeds(std::vector<std::string> seeds) {
        const auto former = std::exchange(self.settings.seeds, std::move(seeds));
        if (!self.clock.started() || self.leaving) return;
        for (const std::string& each : self.settings.seeds)
            if (std::find(former.begin(), former.end(), each) == former.end()) self.hello(each);
    }

    /// Whether the stranger that join_requested told of may come in.
    void admit(const std::string& name, bool yes) {
        auto& judged = self.judged;
        requested_.erase(name); // it is asked for again once this is forgotten
        if (judged.size() >= self.settings.max_members) judged.erase(judged.begin());
        judged[name] = yes;
        for (member* each : self.links.roster.called(name)) let_in(*each);
    }

private:
    // After a long pause the others take this one for dead, and it may not stay awake for long. It
    // greets the seeds and pings a few members now, and not when their turn comes.
    void wake() {
        ++awakenings;
        if (self.leaving) return;
        for (const std::string& seed : self.settings.seeds) self.hello(seed);
        const auto& live = self.links.roster.live();
        const std::size_t start = live.empty() ? 0 : self.chance.below(live.size());
        for (std::size_t at = 0; at < (std::min)(live.size(), asked_on_waking); ++at)
            detector.ask(*self.find(live[(start + at) % live.size()]), now());
    }
    // No host keeps others out: its latest member makes room, and who was refused asks again.
    void refuse(std::string_view newcomer, member_id crowds) {
        ++self.counts.refused_members;
        member* most = self.links.roster.find(crowds);
        const bool is_restart = most != nullptr && most->known.address == newcomer;
        if (!is_restart) self.report_full_roster(newcomer);
        if (most == nullptr) return;
        if (most->listed) self.tell(event_kind::member_down, *most);
        detector.drop(self, *most);
    }
    bool handle(member& from, kind what, bytes_view body, incoming& into) {
        bytes_view rest;
        const auto read = [&](auto& message) { return decode_front(body, message, rest); };
        switch (what) {
            case kind::ping:
            case kind::ack: {
                probe_message message;
                if (!read(message)) return false;
                hear(from, what, message);
                const bool bears = (message.flags & probe_message::filled) == 0 && !rest.empty();
                if (bears && from.live()) into.from = &from;
                into.message = rest;
                into.roster = message.roster;
                return true;
            }
            case kind::carry: {
                carry_message message;
                if (!read(message)) return false;
                member* to = self.links.roster.find(message.run, message.address);
                if (!from.live() || to == nullptr) return true;
                if (to->live()) self.send(*to, carried_message{message.datagram});
                self.send(from, carried_message{}); // who asks knows that it is heard itself
                return true;
            }
            case kind::carried: {
                carried_message message;
                if (!read(message)) return false;
                if (message.datagram.empty()) {
                    ++self.counts.nacks;
                    detector.helped();
                } else if (helper_ == nobody && from.live()) {
                    helper_ = from.number;
                    incoming inside; // what it bears for others is left out
                    receive({}, message.datagram, inside);
                    helper_ = nobody;
                }
                return true;
            }
            case kind::hints: {
                hints_message message;
                if (!read(message)) return false;
                hear(from, message.hints);
                return true;
            }
            case kind::sync: {
                sync_message message;
                if (!read(message)) return false;
                if (from.live() && self.settings.hints) roster_sync::answer(self, from, message);
                return true;
            }
            case kind::page: {
                page_message message;
                if (!read(message)) return false;
                if (sync_.take(self, from, message)) hear(from, message.hints);
                return true;
            }
            default: return false;
        }
    }
    void hear(member& from, kind what, const probe_message& message) {
        from.has = message.has;
        if (reported_rosters) (*reported_rosters)[from.number] = message.roster;
        if ((message.flags & probe_message::doubts) != 0 && what == kind::ping) {
            ++self.counts.refutations;
            detector.degrade(1);
        }
        const bool tries_size = (message.flags & probe_message::filled) != 0;
        if (tries_size) paths.begin(self, from);
        if (message.words) hear(from, *message.words);
        if (what == kind::ping && tries_size)
            self.confirm_size(from, message.nonce);
        else if (what == kind::ping)
            answer(from, message.nonce);
        else if (message.nonce != 0 && !take_answer(from, message.nonce))
            return;
        if (self.leaving) return;
        if (what == kind::ping && !from.there) detector.ask_now(self, from);
        if (!self.is_known_to(from) && now() >= from.told + detector.patience_for(self, from))
            self.say(from, kind::ping);
        if (from.live() && self.settings.hints && message.roster != self.roster())
            sync_.begin(self, from);
    }
    // A question that a helper has brought is answered through it as well.
    void answer(member& to, std::uint32_t nonce) {
        self.say(to, kind::ack, nonce);
        if (member* helper = helper_ == nobody ? nullptr : self.find(helper_))
            self.send(*helper,
                      carry_message{to.run, to.known.address, self.sealed(to, kind::ack, nonce)});
    }
    bool take_answer(member& from, std::uint32_t nonce) {
        const questions::question* asked = self.links.questions.find(nonce);
        if (asked == nullptr || asked->whom != from.number) {
            ++self.counts.replays;
            return false;
        }
        const std::size_t size = asked->size;
        const duration trip = (std::max)(now() - asked->sent, duration(1));
        self.links.questions.close(nonce);
        if (size != 0) paths.reached(self, from, size);
        // A search asks often, and counts no losses, so its answers would skew the estimates.
        if (size == 0 || from.known.status != member_status::alive) answered(from, trip);
        return true;
    }
    // A seed may be a name, and answer from another address.
    void note_greeting(std::string_view from, bytes_view datagram) {
        if (!self.invited.is_needed() || self.leaving) return;
        const auto said = greeting::read(datagram);
        if (!said) return;
        if (said->what == kind::hello) {
            member* m =
                self.links.roster.find(said->run, said->address.empty() ? from : said->address);
            if (m != nullptr && self.invited.on_hello(*m)) end_wait(*m);
        } else if (const auto* asked = self.links.questions.find(said->nonce)) {
            if (std::ranges::contains(self.settings.seeds, asked->address))
                self.invited.invite(said->run);
        }
    }
    void welcomed(member& found, duration trip) {
        if (self.leaving) return;
        if (self.invited.on_welcome(self.links.roster, found)) found.has = 0; // see end_wait
        for (member* each : self.links.roster.at(found.known.address))
            if (each != &found && each->live()) detector.challenge(self, *each);
        answered(found, trip);
        self.say(found, kind::ping);
    }
    void answered(member& m, duration trip) {
        if (m.known.status == member_status::left) return;
        unmet_.on_answer(m);
        detector.answered(self, m, trip);
        if (!m.listed) consider(m);
    }

    // What members say of themselves
    void hear(member& from, const own_words& said) {
        const auto newer = static_cast<std::int32_t>(said.version - from.version);
        if (newer >= 0 && from.waits && !said.waits) {
            from.waits = false;
            if (newer == 0) consider(from);
        }
        if (from.version != 0 && newer <= 0) return;
        if (from.version == 0) from.waits = said.waits;
        peer& known = from.known;
        const bool reborn = known.incarnation != said.incarnation || known.name != said.name;
        const bool changed =
            known.zone != said.zone || !std::equal(known.metadata.begin(), known.metadata.end(),
                                                   said.metadata.begin(), said.metadata.end());
        from.version = said.version;
        from.schema = said.schema;
        from.handover = said.handover;
        from.capabilities = said.capabilities;
        known.takes_messages = said.takes_messages;
        known.zone = said.zone;
        known.metadata.assign(said.metadata.begin(), said.metadata.end());
        known.incarnation = said.incarnation;
        if (known.name != said.name) self.links.roster.rename(from, said.name);
        known.id = crdt::replica_id::of(known.name, known.incarnation);
        if (said.left) return part(from);
        if (!from.listed) return let_in(from);
        if (reborn)
            self.tell(event_kind::member_reborn, from);
        else if (changed)
            self.tell(event_kind::member_changed, from);
    }
    void part(member& from) {
        if (from.known.status == member_status::left) return;
        detector.forget(from.number);
        if (from.live()) {
            self.links.roster.retire(from);
            detector.hints.start(from.number);
        }
        from.known.status = member_status::left;
        from.suspected = now();
        if (from.listed) self.tell(event_kind::member_left, from);
    }

    // Who comes in
    // With confirm_joins each of two waits for the other's application, too.
    void let_in(member& m) {
        if (self.settings.confirm_joins || self.invited.is_stranger(m)) return end_wait(m);
        consider(m);
    }
    void end_wait(member& m) {
        if (!m.listed && self.lets_in(m)) {
            m.has = 0; // so that it hears that it is let in
            self.say(m, kind::ping);
        }
        consider(m);
    }
    // Lists a member once all is known that it takes.
    void consider(member& m) {
        if (!m.there || m.version == 0 || m.listed) return;
        // Both applications are asked at once, so that neither waits for the other.
        if (m.known.status == member_status::left || !may_come_in(m) || m.waits) return;
        auto what = event_kind::member_up;
        for (member* other : self.links.roster.called(m.known.name)) {
            if (!other->listed || other == &m) continue;
            const bool was_live = other->live();
            if (other->run == m.run) what = event_kind::member_moved;
            if (other->run != m.run && was_live) what = event_kind::member_reborn;
            if (other->run != m.run) m.earlier_id = other->known.id;
            // One of the same run has moved, or is a copy.
            if (was_live && other->known.address != m.known.address)
                detector.challenge(self, *other);
            else
                detector.drop(self, *other);
        }
        m.listed = true;
        silent_seeds_.on_member();
        m.met = self.now();
        m.known.status = member_status::alive;
        self.links.roster.enliven(m);
        self.tell(what, m);
        if (m.known.name == self.settings.name) self.tell(event_kind::id_clash, m);
        detector.hints.start(m.number);
        next_gossip_ = (std::min)(next_gossip_, now() + self.settings.gossip_interval);
    }
    bool may_come_in(const member& m) {
        if (self.lets_in(m)) return true;
        if (self.invited.keeps_out(m) || self.judged.contains(m.known.name)) return false;
        if (requested_.size() >= self.settings.max_members) requested_.clear();
        if (requested_.insert(m.known.name).second) self.tell(event_kind::join_requested, m);
        return false;
    }

    // Telling
    void gossip() {
        next_gossip_ = now() + self.settings.gossip_interval;
        greeted_.clear();
        if (is_telling_) tell_words();
        hint_queue& hints = detector.hints;
        if (hints.empty() || !self.settings.hints) return;
        const auto& live = self.links.roster.live();
        if (live.empty()) hints = {}; // who comes gets it all from the roster
        for (unsigned each = 0; each < self.settings.gossip_fanout && !live.empty(); ++each) {
            member& to = *self.find(live[self.chance.below(live.size())]);
            hints_message message;
            std::size_t room = self.sure_room() - 4;
            hints.tell(live.size(), [&](member_id whom) {
                const member* of = self.find(whom);
                if (of == nullptr || of == &to) return true;
                const hint said = hint_of(*of);
                if (said.bytes() > room) return false;
                room -= said.bytes();
                message.hints.push_back(said);
                ++self.counts.rumors_told;
                return true;
            });
            if (!message.hints.empty()) self.send(to, message);
        }
    }
    // Until everybody has said that it knows.
    void tell_words() {
        is_telling_ = false;
        std::size_t left = std::max<std::size_t>(16, live_count() / 4);
        for (const member_id each : self.links.roster.live()) {
            member& m = *self.find(each);
            if (self.is_known_to(m)) continue;
            is_telling_ = true;
            if (left == 0) return;
            if (now() < m.told + detector.patience_for(self, m)) continue;
            --left;
            self.say(m, kind::ping);
        }
    }
    void hear(const member& from, const std::vector<hint>& hints) {
        if (!from.live() || !self.settings.hints) return;
        for (const hint& each : hints) {
            // A copy of this process is somebody else.
            const std::string& own = self.settings.address;
            if (each.run == self.links.self.run && (own.empty() || each.address == own)) continue;
            member* known = self.links.roster.find(each.run, each.address);
            const bool live = known != nullptr && known->live();
            if (each.is != hint::state::there) {
                if (live) detector.hear(self, *known, from.number, each.is);
            } else if (!live && greeted_.size() < max_greeted &&
                       greeted_.insert(std::string(each.address)).second) {
                self.invited.invite(each.run);
                self.links.follow_hint(each.address, from.key, now());
                unmet_.on_greeting(self, each, known);
            }
        }
    }
    void seek() {
        search_.greet(self);
        silent_seeds_.report(self);
        unmet_.expire(self);
        self.invited.prune(self.links.roster);
        containers::column<member*> old;
        self.links.roster.for_each([&](member& each) {
            if (!each.listed || each.live()) return;
            if (each.suspected < now() - self.settings.forget_after) old.push_back(&each);
        });
        for (member* each : old) detector.drop(self, *each);
    }

    static constexpr std::size_t max_greeted = 64; ///< hints that are followed in an interval
    static constexpr std::size_t asked_on_waking = 8;
    static constexpr int long_pause = 4; ///< periods

    roster_sync sync_;
    member_search search_;
    silent_seeds silent_seeds_;
    unmet_members unmet_;
    containers::tree_set<std::string> greeted_; ///< after hints, in this interval
    containers::tree_set<std::string> requested_;
    member_id helper_ = nobody; ///< that has brought the datagram under way
    time_point next_gossip_{};
    bool is_telling_ = false;
    bool is_outdated_ = false;
    bool met_old_ = false;
    bool was_late_ = false;
};

} // namespace joinery::gossip::detail
