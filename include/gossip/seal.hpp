// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../joinery_version.hpp"
#include "../wire/codec.hpp"
#include "../wire/hash.hpp"
#include "../wire/mac.hpp"
#include "detail/datagram/layout.hpp"
#include "identity.hpp"

#include <algorithm>
#include <array>
#include <bitset>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip {

/// The host's authenticated encryption under one key, as ChaCha20-Poly1305 or AES-GCM: seal appends
/// the ciphertext and its tag to `out`; open appends the plaintext, or returns false.
/// extras/sodium/sodium_cipher.hpp has one.
template <class A>
concept aead =
    requires(const A& key, std::span<const std::byte> nonce, std::span<const std::byte> associated,
             std::span<const std::byte> text, std::vector<std::byte>& out) {
        { A::tag_bytes } -> std::convertible_to<std::size_t>;
        key.seal(nonce, associated, text, out);
        { key.open(nonce, associated, text, out) } -> std::same_as<bool>;
    };

/// Thrown by seal() when the key has sealed as much as it may.
struct rekey_required : std::runtime_error {
    rekey_required() : std::runtime_error("the key has sealed enough: use another one") {}
};

/// What sealed_channel::open() found.
enum class seal_status : std::uint8_t {
    ok,
    not_sealed,       ///< no sealed datagram of this version
    unknown_key,      ///< under a key that is not in the ring
    auth_failed,      ///< altered, of another cluster, or made without the key
    replayed,         ///< was opened before, or is older than the window
    stale_epoch,      ///< from a former epoch of its sender
    too_many_senders, ///< there is no room to remember one more
    wrong_time,       ///< sealed before this process has started, or more than a minute from now
};

struct seal_statistics {
    std::array<std::uint64_t, 8> opened{}; ///< by seal_status
    std::uint64_t sealed = 0;

    std::uint64_t count(seal_status s) const { return opened[static_cast<std::size_t>(s)]; }
};

/// Who has sealed a datagram. Everybody who has the key can use any name.
struct seal_sender {
    std::uint64_t name = 0; ///< the content hash of its name
    std::uint64_t life = 0; ///< another one after each start

    bool is(std::string_view called) const {
        return name == wire::content_hash64(detail::bytes_of(called));
    }
    friend auto operator<=>(const seal_sender&, const seal_sender&) = default;
};

/// Seals the datagrams that an engine sends and opens those that it is to receive:
///
///     gossip::sealed_channel<extras::sodium_cipher> channel(who);      // the identity
///     channel.add_key(1, extras::sodium_cipher(key));
///     channel.observe_wall(ms);                                        // each second
///     socket.send(out->to, channel.seal(datagram));
///     if (channel.open(received, datagram) == gossip::seal_status::ok) engine.receive(...);
///
/// State      a ring of keys by number, one of them in use; the time; per sender its latest second
///            and which of the 1,024 datagrams up to its latest have been opened.
/// Invariant  no datagram is opened twice, not after a restart either: it says the second in which
///            it was sealed, and what was sealed before this process has started, or more than a
///            minute ago, is refused. So a sender that is silent for a minute can be forgotten.
///            (After a restart, datagrams of a sender whose clock is ahead may come again for as
///            long as it is ahead. The engine refuses them: they were made for another life.)
///            A nonce is the hash of a name and a random number of its start, and 32 bits of a
///            count. A key seals no more datagrams than that.
/// Cost       31 bytes and a tag a datagram; open O(log senders) beside the host's cipher.
/// Source     IPsec's anti-replay window, RFC 4303, 3.4.3; the times of Kerberos, RFC 4120, 3.2.3.
template <aead Aead>
class sealed_channel {
public:
    using bytes_view = std::span<const std::byte>;
    static constexpr std::size_t window = 1024;
    static constexpr std::size_t overhead = 3 + 4 + 8 + 8 + 8 + Aead::tag_bytes;
    static constexpr std::uint32_t patience = 60; ///< seconds that clocks may differ

    /// Uses the name, the cluster, the entropy and the time of the start.
    explicit sealed_channel(const identity& who, std::size_t max_senders = 1024,
                            std::uint64_t max_seals = std::uint64_t{1} << 32U)
        : cluster_(hash_of(who.cluster)),
          self_{hash_of(who.name), detail::with_entropy(who, life_of)},
          max_senders_(max_senders),
          max_seals_((std::min)(max_seals, std::uint64_t{1} << 32U)),
          start_(second_of(who.started_ms)),
          now_(start_) {}

    /// The wall clock in milliseconds.
    void observe_wall(std::uint64_t ms) {
        now_ = second_of(ms);
        start_ = (std::min)(start_, now_); // the clock was ahead and has been set back
    }

    /// Puts a key into the ring, to open with; the first one is also used. Everybody must have a
    /// key before anybody uses it.
    void add_key(std::uint32_t number, Aead key) {
        ring_.insert_or_assign(number, std::move(key));
        if (!used_) used_ = number;
    }
    /// Seals with this key from now on; false if it is not in the ring or its number is below that
    /// of the key in use.
    bool use_key(std::uint32_t number) {
        if (used_ == number) return true;
        if (!ring_.contains(number) || (used_ && number < *used_)) return false;
        used_ = number;
        seals_ = 0;
        return true;
    }
    /// Opens no more under a key. Precondition: it is not in use.
    void drop_key(std::uint32_t number) { ring_.erase(number); }

    /// Throws rekey_required. Precondition: there is a key.
    std::vector<std::byte> seal(bytes_view datagram) {
        if (seals_ == max_seals_) throw rekey_required();
        const header head{true, *used_, self_, count_ + 1, now_};
        wire::writer w;
        head.write(w);
        auto out = w.take();
        ring_.at(*used_).seal(nonce_of(head), associated(out), datagram, out);
        ++count_;
        ++seals_;
        ++statistics_.sealed;
        return out;
    }

    /// If the result is ok, `datagram` holds what was sealed and `from` who did it. Otherwise
    /// `datagram` is empty, and only a counter has changed.
    seal_status open(bytes_view sealed, std::vector<std::byte>& datagram, seal_sender& from) {
        const auto status = check(sealed, datagram, from);
        if (status != seal_status::ok) datagram.clear();
        ++statistics_.opened[static_cast<std::size_t>(status)];
        return status;
    }
    seal_status open(bytes_view sealed, std::vector<std::byte>& datagram) {
        seal_sender from;
        return open(sealed, datagram, from);
    }

    /// How many more datagrams the key in use may seal.
    std::uint64_t seals_left() const { return max_seals_ - seals_; }
    const seal_statistics& statistics() const { return statistics_; }

private:
    /// The first bytes of a sealed datagram, which are not secret.
    struct header {
        bool is_timed = false; ///< false in version 1, which is only read
        std::uint32_t key = 0;
        seal_sender from;
        std::uint64_t count = 0;  ///< timed: its last 32 bits
        std::uint32_t second = 0; ///< timed: when it was sealed

        static constexpr std::size_t bytes = 3 + 4 + 8 + 8 + 8;
        void write(wire::writer& w) const {
            w.u8('J');
            w.u8('S');
            w.u8(2);
            w.fixed32(key);
            w.fixed64(from.name);
            w.fixed64(from.life);
            w.fixed32(static_cast<std::uint32_t>(count));
            w.fixed32(second);
        }
        bool read(bytes_view in) {
            wire::reader r(in);
            const bool magic = r.u8() == 'J' && r.u8() == 'S';
            const std::uint8_t version = r.u8();
            is_timed = version == 2;
            key = r.fixed32();
            from.name = r.fixed64();
            from.life = r.fixed64();
            count = is_timed ? r.fixed32() : r.fixed64();
            second = is_timed ? r.fixed32() : 0;
            return magic && r.ok() && (is_timed || (version == 1 && count != 0));
        }
    };

    /// What has been opened of one sender: bit i of `seen` is the count greatest - i.
    struct past {
        static constexpr std::uint32_t always = ~std::uint32_t{0};

        std::uint64_t epoch = 0;
        std::uint64_t greatest = 0;
        std::uint32_t second = 0; ///< its latest
        std::bitset<window> seen;

        /// Notes a datagram, or says why it is refused.
        seal_status take(const header& head) {
            std::uint64_t count = head.count;
            if (head.is_timed) {
                second = (std::max)(second, head.second);
                count = whole(static_cast<std::uint32_t>(count));
            } else {
                if (head.from.life < epoch) return seal_status::stale_epoch;
                if (head.from.life > epoch) *this = {};
                epoch = head.from.life;
                second = always;
            }
            if (count > greatest) {
                seen <<= std::min<std::uint64_t>(count - greatest, window);
                greatest = count;
            }
            const std::uint64_t back = greatest - count;
            if (back >= window || seen[back]) return seal_status::replayed;
            seen.set(back);
            return seal_status::ok;
        }
        /// The count nearest to the greatest one that ends so. The first one is set high enough for
        /// those before it.
        std::uint64_t whole(std::uint32_t end) const {
            if (greatest == 0) return std::uint64_t{1} << 32U | end;
            const auto off = static_cast<std::int32_t>(end - static_cast<std::uint32_t>(greatest));
            return greatest + static_cast<std::uint64_t>(std::int64_t{off});
        }
    };

    seal_status check(bytes_view sealed, std::vector<std::byte>& datagram, seal_sender& from) {
        header head;
        if (!head.read(sealed)) return seal_status::not_sealed;
        if (head.is_timed && (head.second <= start_ || distance_to(head.second) > patience))
            return seal_status::wrong_time;
        const auto key = ring_.find(head.key);
        if (key == ring_.end()) return seal_status::unknown_key;
        // Timed lives are apart, so that none can silence another one.
        const seal_sender who{head.from.name, head.is_timed ? head.from.life : 0};
        const auto known = senders_.find(who);
        past its = known != senders_.end() ? known->second : past{};
        if (const auto taken = its.take(head); taken != seal_status::ok) return taken;
        datagram.clear();
        const auto first = sealed.first(header::bytes);
        if (!key->second.open(nonce_of(head), associated(first), sealed.subspan(header::bytes),
                              datagram))
            return seal_status::auth_failed;
        if (known == senders_.end() && !make_room()) return seal_status::too_many_senders;
        senders_.insert_or_assign(who, its);
        from = head.from;
        return seal_status::ok;
    }

    std::uint32_t distance_to(std::uint32_t second) const {
        return (std::max)(now_, second) - (std::min)(now_, second);
    }
    /// Forgets those of whom all that was opened would be refused for its time.
    bool make_room() {
        if (senders_.size() < max_senders_) return true;
        std::erase_if(senders_, [&](const auto& each) {
            const std::uint32_t latest = each.second.second;
            return latest < now_ && distance_to(latest) > patience;
        });
        return senders_.size() < max_senders_;
    }

    static std::array<std::byte, 12> nonce_of(const header& head) {
        const auto sender = wire::mix(head.from.name, head.from.life);
        std::array<std::byte, 12> nonce;
        for (unsigned i = 0; i < 8; ++i) nonce[i] = static_cast<std::byte>(sender >> (8 * i));
        for (unsigned i = 0; i < 4; ++i)
            nonce[8 + i] = static_cast<std::byte>(head.count >> (8 * i));
        return nonce;
    }
    /// What is authenticated beside the text: the cluster and the header.
    std::vector<std::byte> associated(bytes_view head) const {
        wire::writer w;
        w.fixed64(cluster_);
        w.raw(head.first(header::bytes));
        return w.take();
    }

    static std::uint64_t hash_of(std::string_view text) {
        return wire::content_hash64(detail::bytes_of(text));
    }
    static std::uint32_t second_of(std::uint64_t ms) {
        return static_cast<std::uint32_t>(ms / 1000);
    }
    /// Everybody sees it, and must not learn the random bytes from it.
    static std::uint64_t life_of(const identity& who) {
        return wire::mac(who.random(0), who.random(1))(who.random(2), detail::bytes_of("seal")).lo;
    }

    std::uint64_t cluster_;
    seal_sender self_;
    std::size_t max_senders_;
    std::uint64_t max_seals_;
    std::uint32_t start_ = 0; ///< in seconds, as all times here
    std::uint32_t now_ = 0;
    std::map<std::uint32_t, Aead> ring_;
    std::optional<std::uint32_t> used_;
    std::uint64_t count_ = 0;
    std::uint64_t seals_ = 0;
    std::map<seal_sender, past> senders_;
    seal_statistics statistics_;
};

} // namespace joinery::gossip
