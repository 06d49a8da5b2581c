// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/search_tree.hpp"
#include "../../../wire/hash.hpp"
#include "../../event.hpp"
#include "../../membership_config.hpp"
#include "../../random.hpp"
#include "../../statistics.hpp"
#include "greeting.hpp"
#include "ip_address.hpp"
#include "kind.hpp"
#include "link.hpp"
#include "member.hpp"
#include "questions.hpp"
#include "roster.hpp"
#include "send_queue.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The way to and from other processes: greets them, and says of each datagram who made it.
///
/// State      all that were greeted, with a link each; what waits to be sent; open questions.
/// Invariant  a datagram counts once, and only if its sender has received what this process sent to
///            its address in this life. An address that has not shown that gets one welcome for a
///            hello, less than three times as long, and nothing is kept of it.
/// Cost       a datagram O(log members) and its code.
/// Source     the cookie without a state: Simpson and Karn 1999 (Photuris).
class links {
    using status = enum receipt::status;
    using question = detail::questions::question;

public:
    links(const membership_config& of, random& chance)
        : queue(of.max_outgoing),
          self{0, of.address},
          keys_(of.cluster, of.secret, of.accepted_secrets, of.former_secrets, of.code,
                of.accepted_cluster),
          own_{.cluster = wire::fnv1a(of.cluster)},
          most_(of.max_members),
          max_datagram_(of.max_datagram),
          is_local_only_(of.secret.empty() && !of.trusts_transport) {
        check_reach(of.seeds);
        check_reach({&of.address, 1});
        std::array<std::uint64_t, 4> bits{};
        std::memcpy(bits.data(), of.entropy.data(), sizeof bits);
        is_drawn_ = bits != std::array<std::uint64_t, 4>{};
        if (!is_drawn_)
            for (std::uint64_t& each : bits) each = chance.next();
        settle(key_from({bits[0], bits[1], of.code}, wire::mix(bits[2], bits[3])));
    }
    /// Throws std::invalid_argument if datagrams from one of these addresses would be refused.
    void check_reach(std::span<const std::string> addresses) const {
        for (const std::string& each : addresses)
            if (is_local_only_ && is_remote_ip(each))
                throw std::invalid_argument(
                    "gossip: " + each +
                    " is beyond the loopback, where anyone could read and erase the state: give "
                    "all members a secret, or set trusts_transport");
    }
    /// Precondition: nobody has been greeted.
    void name_state(std::string_view name, std::string_view accepted) {
        own_.state = affiliation::hash_of_state(name);
        own_.accepted_state = affiliation::hash_of_state(accepted);
    }
    /// Without random bytes of the host, the time of the start makes two lives of a process differ.
    void begin(time_point told) {
        if (is_drawn_) return;
        settle(key_from(numbers_, static_cast<std::uint64_t>(told.time_since_epoch().count())));
    }
    bool has_entropy() const { return is_drawn_; }
    /// A number that follows from none that others have seen: who knows it was sent it.
    std::uint64_t number() { return numbers_(++drawn_, {}).lo; }

    detail::roster roster;
    send_queue queue;
    link::end self;
    detail::questions questions;

    /// What has become of a datagram.
    struct arrival {
        member* from = nullptr; ///< who made it; null: it was a greeting, or is refused
        kind what = kind::ping;
        bytes_view message;        ///< without its kind
        member* found = nullptr;   ///< who has answered a hello
        duration trip{0};          ///< and how long that took
        bool outdated = false;     ///< this process needs another secret
        bool other_state = false;  ///< a greeting was refused for the name of its state
        bool refused_one = false;  ///< there is no room for a newcomer
        member_id crowds = nobody; ///< who is to make room for the next one
        std::string newcomer;      ///< its address, if it was refused
        std::string own_spelling;  ///< the address of a hello that has come back here
    };
    status receive(std::string_view from, bytes_view datagram, time_point now, arrival& made) {
        if (datagram.size() < link::head_bytes + link::code_bytes) return status::malformed;
        if (datagram[0] == std::byte{'J'} &&
            (datagram[1] == std::byte{'G'} || datagram[1] == std::byte{'S'}))
            return status::unsupported;
        if (is_local_only_ && is_remote_ip(from)) return status::no_secret;
        const bool whole = (datagram[0] & link::whole_flag) != std::byte{0};
        made.what = static_cast<kind>(datagram[0] & ~link::whole_flag);
        if (is_greeting(made.what)) return greeted(from, datagram, now, made);
        return whole ? introduced(from, datagram, made) : known(datagram, made);
    }

    /// Asks who is at an address.
    void hello(std::string_view address, time_point now) {
        for (std::size_t key = 0; key < keys_.size(); ++key)
            greet(address, now, key, hello_bytes, max_datagram_);
    }
    /// The same after a hint that came under this key.
    void follow_hint(std::string_view address, std::size_t key, time_point now) {
        greet(address, now, key, 0, 3 * (hint_bytes + address.size()));
    }
    /// The greater run of a pair chooses its key: two that prefer different ones would take turns.
    bool wants_newer_key(const member& of) const { return of.key != 0 && self.run > of.run; }
    std::size_t secret_of(const member& of) const { return keys_.secret_of(of.key); }

    /// The datagram of a message, for somebody else to hand on.
    std::vector<std::byte> seal(member& to, bytes_view message) {
        std::vector<std::byte> datagram(to.link.size_of(self, message));
        to.link.seal(self, message, datagram);
        return datagram;
    }

    /// Writes the datagram of a message into the buffer; nothing if it does not fit.
    std::optional<outgoing> write(member& to, bytes_view message, traffic_class cls,
                                  std::span<std::byte> buffer, statistics& stats) const {
        const std::size_t size = to.link.size_of(self, message);
        if (size > (std::min)(buffer.size(), max_datagram_)) return std::nullopt;
        to.link.seal(self, message, buffer.first(size));
        return count({to.known.address, size, cls}, message, stats);
    }
    /// The same for the next in the queue; bear(bytes) adds to those that bear something.
    template <class Bear>
    std::optional<outgoing> poll(std::span<std::byte> buffer, statistics& stats, Bear&& bear) {
        constexpr auto urgent = traffic_class::urgent;
        for (; send_queue::entry* next = queue.take(); ++stats.dropped_outgoing) {
            if (next->to == nobody) {
                if (next->bytes.size() > (std::min)(buffer.size(), max_datagram_)) continue;
                std::copy(next->bytes.begin(), next->bytes.end(), buffer.begin());
                return count({next->address, next->bytes.size(), urgent}, next->bytes, stats);
            }
            member* to = roster.find(next->to);
            if (to == nullptr) continue;
            if (next->bears) bear(next->bytes);
            if (auto made = write(*to, next->bytes, urgent, buffer, stats)) return made;
        }
        return std::nullopt;
    }

    /// Precondition: it is not live.
    void forget(const member& gone) {
        private_ = key_from(private_, gone.number);
        roster.erase(gone);
    }

private:
    static constexpr std::size_t hello_bytes = 100; ///< so that a welcome has less than three times
                                                    ///< as many
    static constexpr std::size_t greeting_bytes = 28; ///< of the shortest hello, and the address
    static constexpr std::size_t hint_bytes = 10;     ///< of the shortest hint, and the address

    static outgoing count(outgoing made, bytes_view message, statistics& stats) {
        const auto what = static_cast<std::size_t>(counted_as(kind_of(message)));
        if (what < stats.bytes_out_by_kind.size()) stats.bytes_out_by_kind[what] += message.size();
        if (is_of_sweeps(static_cast<kind>(what))) stats.sweep_bytes_out += message.size();
        ++stats.datagrams_out;
        stats.bytes_out += made.size;
        return made;
    }
    static wire::mac key_from(const wire::mac& source, std::uint64_t purpose) {
        return wire::mac(source(purpose, {}), source.function());
    }
    void settle(const wire::mac& source) {
        self.run = source(0, {}).lo;
        private_ = key_from(source, 1);
        numbers_ = key_from(source, 2);
    }
    // Also what an earlier life has said may still be on its way. Who does not know its address can
    // be one of its own seeds.
    bool is_own(std::uint64_t run, std::string_view address) const {
        return self.address.empty() ? run == self.run : address == self.address;
    }
    std::uint64_t cookie_for(std::string_view address) const {
        return private_(bytes_of(address)).lo;
    }
    affiliation affiliation_under(std::size_t key) const {
        return {own_.state, own_.accepted_state, keys_.has_own_label(key) ? 0 : own_.cluster};
    }
    // Two clusters that both accept a third label, such as the default, share its key.
    bool shares_cluster_with(const affiliation& other, std::size_t key) const {
        return keys_.has_own_label(key) || other.cluster == 0 || other.cluster == own_.cluster;
    }

    // Of `most` bytes: if they do not suffice for the own address, the answer goes to where the
    // hello comes from.
    question* greet(std::string_view address, time_point now, std::size_t key, std::size_t least,
                    std::size_t most) {
        if (address.empty() || address == self.address || address.size() > max_text) return nullptr;
        greeting said;
        said.run = self.run;
        said.nonce = number() | std::uint64_t{1} << 63U;
        said.of = affiliation_under(key);
        if (greeting_bytes + said.of.bytes() + self.address.size() <= most)
            said.address = self.address;
        question& opened = questions.open(said.nonce, now);
        opened.address = address;
        queue.add(address, said.sealed(keys_[key], least));
        return &opened;
    }
    status greeted(std::string_view from, bytes_view datagram, time_point now, arrival& made) {
        const auto said = greeting::read(datagram);
        if (!said) return status::malformed;
        const auto key = keys_.of(datagram);
        if (!key || !shares_cluster_with(said->of, *key)) return status::foreign_cluster;
        if (said->least > greatest_version || said->greatest < least_version)
            return status::unsupported;
        const std::string address(said->address.empty() ? from : said->address);
        if (const question* asked = questions.find(said->nonce); asked && said->run == self.run)
            made.own_spelling = asked->address;
        if (is_own(said->run, address)) return status::own_message;
        if (!own_.shares_state_with(said->of)) {
            // Every link begins with a welcome. The asker refuses this one, and so learns why.
            if (said->what == kind::hello) answer(*said, *key, address, 3 * datagram.size());
            made.other_state = true;
            return status::foreign_cluster;
        }
        if (said->what == kind::hello) return answer(*said, *key, address, 3 * datagram.size());
        if (said->what == kind::rekeyed) {
            made.outdated = questions.find(said->nonce) != nullptr;
            return status::ok;
        }
        welcomed(*said, *key, address, datagram.size(), now, made);
        return status::ok;
    }

    status answer(const greeting& said, std::size_t key, const std::string& address,
                  std::size_t most) {
        greeting reply;
        reply.run = self.run;
        reply.nonce = said.nonce;
        reply.address = self.address;
        // Who names nothing matches any, and its short hello may not pay for a longer answer.
        if (said.of.bytes() != 0) reply.of = affiliation_under(key);
        reply.what = kind::rekeyed;
        if (keys_.lets_in(key)) {
            const member* known = roster.find(said.run, address);
            reply.what = kind::welcome;
            reply.cookie = known != nullptr ? known->link.given() : cookie_for(address);
            reply.next = known != nullptr ? known->link.came.next() : 0;
        }
        auto datagram = reply.sealed(keys_[key]);
        if (datagram.size() <= most) queue.add(address, std::move(datagram));
        return keys_.lets_in(key) ? status::ok : status::old_secret;
    }

    // Each process that answers is there. One that answers from elsewhere is greeted there: the
    // address was a name, or the hello was handed on.
    void welcomed(const greeting& said, std::size_t key, const std::string& address,
                  std::size_t bytes, time_point now, arrival& made) {
        const question* open = questions.find(said.nonce);
        if (open == nullptr || open->whom != nobody || !keys_.lets_in(key)) return;
        made.trip = (std::max)(now - open->sent, duration(1));
        if (open->address != address) {
            if (open->repeated) return;
            if (auto* again = greet(address, now, key, 0, 3 * bytes)) again->repeated = true;
            return;
        }
        member* its = roster.find(said.run, address);
        const bool fresh = its == nullptr;
        if (fresh) its = admit(said.run, address, made);
        if (its == nullptr) return;
        // A run has the same keys as long as it lives.
        if (fresh || (key < its->key && (!its->listed || wants_newer_key(*its)))) its->key = key;
        const std::uint64_t given = its->link.given();
        its->link.agree(keys_[its->key], given != 0 ? given : cookie_for(address), said.cookie);
        its->link.skip_to(said.next);
        its->link.heard = false;
        made.found = its;
    }

    status introduced(std::string_view from, bytes_view datagram, arrival& made) {
        const auto said = link::introduction_in(datagram);
        if (!said) return status::malformed;
        const std::string address(said->address.empty() ? from : said->address);
        if (is_own(said->run, address)) return status::own_message;
        member* its = roster.find(said->run, address);
        if (its != nullptr && !its->link.came.is_new(said->count)) return status::stale;
        const std::uint64_t given = its != nullptr ? its->link.given() : cookie_for(address);
        for (std::size_t key = 0; key < keys_.size(); ++key) {
            link probe;
            probe.agree(keys_[key], given, said->cookie);
            if (!probe.made(datagram, said->count)) continue;
            if (its == nullptr) its = admit(said->run, address, made);
            if (its == nullptr) return status::ok;
            its->key = key;
            its->link.agree(keys_[key], given, said->cookie);
            take(*its, said->count, made);
            made.message = said->message;
            return status::ok;
        }
        return status::stale; // for an earlier life of this process, or not whole
    }

    status known(bytes_view datagram, arrival& made) {
        status found = status::stale;
        roster.for_each_of(link::sender_in(datagram), [&](member& each) {
            const std::uint64_t count = each.link.came.whole(link::count_in(datagram));
            if (!each.link.came.is_new(count)) return true;
            if (!each.link.made(datagram, count)) {
                found = status::malformed;
                return true;
            }
            take(each, count, made);
            made.message = link::message_in(datagram);
            found = status::ok;
            return false;
        });
        return found;
    }
    static void take(member& from, std::uint64_t count, arrival& made) {
        from.link.came.note(count);
        from.link.heard = true;
        made.from = &from;
    }

    // A full roster drops who is gone for longest, and nobody who is there.
    member* admit(std::uint64_t run, const std::string& address, arrival& made) {
        if (roster.size() >= most_) {
            const member* worst = nullptr;
            roster.for_each([&](const member& each) {
                if (each.live()) return;
                if (worst == nullptr || each.heard < worst->heard) worst = &each;
            });
            if (worst == nullptr) {
                made.refused_one = true;
                made.newcomer = address;
                made.crowds = one_of_most(address);
                return nullptr;
            }
            forget(*worst);
        }
        member& fresh = roster.add(run, address);
        fresh.limit = max_datagram_;
        return &fresh;
    }

    /// Who was at the newcomer's address before it; or a member at the host that has most places,
    /// if that has two more than the newcomer's.
    member_id one_of_most(std::string_view newcomer) const {
        member_id before = nobody;
        containers::tree_map<std::string_view, std::pair<std::size_t, member_id>> places;
        roster.for_each([&](const member& each) {
            auto& [count, latest] = places[host_of(each.known.address)];
            ++count;
            latest = each.number;
            if (each.known.address == newcomer) before = each.number;
        });
        if (before != nobody) return before;
        const std::size_t own = places[host_of(newcomer)].first;
        const auto most = std::max_element(places.begin(), places.end(), [](auto& a, auto& b) {
            return a.second.first < b.second.first;
        });
        return most->second.first > own + 1 ? most->second.second : nobody;
    }
    static std::string_view host_of(std::string_view address) {
        return address.substr(0, address.rfind(':'));
    }

    keyring keys_;
    affiliation own_;
    wire::mac private_; ///< makes the cookies
    wire::mac numbers_; ///< makes those of questions
    std::uint64_t drawn_ = 0;
    std::size_t most_;
    std::size_t max_datagram_;
    bool is_local_only_; ///< nothing authenticates a datagram from another machine
    bool is_drawn_ = false;
};

} // namespace joinery::gossip::detail
