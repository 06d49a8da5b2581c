// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../../../wire/mac.hpp"
#include "layout.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace joinery::gossip::detail {

/// The counts of the datagrams that have come from one member: each counts once, in any order.
///
/// State      the next count; which of the `size` before it have come.
/// Invariant  what is older than these counts as come.
class count_window {
public:
    static constexpr std::uint64_t size = 1024;

    std::uint64_t next() const { return next_; }
    /// How many of the counts below next() have not come.
    std::uint64_t missing() const { return next_ - total_; }
    bool is_new(std::uint64_t count) const {
        if (count >= next_) return true;
        return next_ - count <= size && (word(count) >> (count % 64) & 1U) == 0;
    }
    void note(std::uint64_t count) {
        if (count >= next_) {
            if (count - next_ >= size) came_ = {};
            for (std::uint64_t at = next_; at < count && count - next_ < size; ++at)
                word(at) &= ~(std::uint64_t{1} << (at % 64));
            next_ = count + 1;
        }
        word(count) |= std::uint64_t{1} << (count % 64);
        ++total_;
    }
    /// The count nearest to the next one that ends so.
    std::uint64_t whole(std::uint16_t end) const {
        const auto off = static_cast<std::int16_t>(end - static_cast<std::uint16_t>(next_));
        const std::uint64_t found = next_ + static_cast<std::uint64_t>(std::int64_t{off});
        return off < 0 && found > next_ ? found + 65'536 : found;
    }

private:
    static constexpr std::size_t words = size / 64;
    std::uint64_t& word(std::uint64_t count) { return came_[count / 64 % words]; }
    std::uint64_t word(std::uint64_t count) const { return came_[count / 64 % words]; }

    std::uint64_t next_ = 0;
    std::uint64_t total_ = 0;
    std::array<std::uint64_t, words> came_{};
};

/// What two processes share once they have greeted each other. Each has given the other a number,
/// its cookie, and every datagram bears a code of both: so only who receives what is sent to a
/// member's address can speak for it there, and what was meant for an earlier life counts no more.
///
///     kind 1 | sender 4 | count 2 | message | code 8
///
/// where the sender is the first half of its run, and the count ends as the real one does. Until
/// the other has been heard, the kind has its highest bit set, and after the count come the rest of
/// the run (4), the whole count (8), the own cookie (8) and the own address.
class link {
public:
    static constexpr std::byte whole_flag{0x80};
    static constexpr std::size_t head_bytes = 1 + 4 + 2;
    static constexpr std::size_t code_bytes = 8;
    static constexpr std::size_t overhead = head_bytes - 1 + code_bytes; ///< the kind is the
                                                                         ///< message's

    /// Who sends.
    struct end {
        std::uint64_t run = 0; ///< random bits of one life of a process
        std::string address;   ///< that it states; empty: where its datagrams come from
    };
    /// What a datagram with the highest bit set says of its sender.
    struct introduction {
        std::uint64_t run = 0;
        std::uint64_t count = 0;
        std::uint64_t cookie = 0;
        std::string_view address;
        bytes_view message; ///< without its kind
    };

    static std::size_t overhead_to_strangers(const end& self) {
        return overhead + 4 + 8 + 8 + 1 + self.address.size();
    }

    /// The two have given each other these.
    void agree(const wire::mac& key, std::uint64_t given, std::uint64_t taken) {
        given_ = given;
        in_ = code_of(key, given, taken);
        out_ = code_of(key, taken, given);
        other_ = key.function();
    }
    std::uint64_t given() const { return given_; }

    /// The other side has this one's cookie, so that short datagrams suffice.
    bool heard = false;
    count_window came;

    /// The other one expects this count next.
    void skip_to(std::uint64_t count) { sent_ = (std::max)(sent_, count); }
    std::size_t size_of(const end& self, bytes_view message) const {
        return message.size() + (heard ? overhead : overhead_to_strangers(self));
    }
    /// Precondition: `into` has size_of(message) bytes.
    void seal(const end& self, bytes_view message, std::span<std::byte> into) {
        seal(self, message.front(), message.subspan(1), into);
    }
    void seal(const end& self, std::byte what, bytes_view body, std::span<std::byte> into) {
        std::byte* at = into.data();
        *at++ = heard ? what : what | whole_flag;
        put_fixed(at, static_cast<std::uint32_t>(self.run >> 32U));
        put_fixed(at, static_cast<std::uint16_t>(sent_));
        if (!heard) {
            put_fixed(at, static_cast<std::uint32_t>(self.run));
            put_fixed(at, sent_);
            put_fixed(at, given_);
            *at++ = static_cast<std::byte>(self.address.size());
            at = std::copy_n(bytes_of(self.address).begin(), self.address.size(), at);
        }
        at = std::copy(body.begin(), body.end(), at);
        const bytes_view covered(into.data(), at);
        put_fixed(at, wire::mac(out_, other_)(sent_++, covered).lo);
    }
    /// Whether the other one has made this datagram, as the `count`-th.
    bool made(bytes_view datagram, std::uint64_t count) const {
        const wire::mac code(in_, other_);
        return code(count, datagram.first(datagram.size() - code_bytes)).lo == code_in(datagram);
    }

    // Precondition of these: the datagram has a head and a code.
    static std::uint32_t sender_in(bytes_view datagram) {
        return fixed_at<std::uint32_t>(datagram.data() + 1);
    }
    static std::uint16_t count_in(bytes_view datagram) {
        return fixed_at<std::uint16_t>(datagram.data() + 5);
    }
    static std::uint64_t code_in(bytes_view datagram) {
        return fixed_at<std::uint64_t>(datagram.last(code_bytes).data());
    }
    /// The message of a short datagram, without its kind.
    static bytes_view message_in(bytes_view datagram) {
        return datagram.subspan(head_bytes, datagram.size() - head_bytes - code_bytes);
    }
    static std::optional<introduction> introduction_in(bytes_view datagram) {
        wire::reader r(message_in(datagram));
        introduction made;
        made.run = std::uint64_t{sender_in(datagram)} << 32U | r.fixed32();
        made.count = r.fixed64();
        made.cookie = r.fixed64();
        const bytes_view address = r.raw(r.u8());
        made.address = {reinterpret_cast<const char*>(address.data()), address.size()};
        made.message = r.raw(r.left());
        if (!r.ok() || static_cast<std::uint16_t>(made.count) != count_in(datagram)) return {};
        return made;
    }

private:
    static wire::digest code_of(const wire::mac& key, std::uint64_t to, std::uint64_t from) {
        std::array<std::byte, 8> second{};
        std::byte* at = second.data();
        put_fixed(at, from);
        return key(to, second);
    }

    std::uint64_t given_ = 0; ///< the cookie that the other one was given
    wire::digest in_, out_;   ///< the keys, used by
    wire::code_function other_ = nullptr;
    std::uint64_t sent_ = 0;
};

} // namespace joinery::gossip::detail
