// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../statistics.hpp"
#include "participant.hpp"
#include "text_codec.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::coordination::detail {

/// The value of a cell in which some meet, round by round.
///
/// State      the round, who is here, and which of the last rounds ended without somebody.
struct gathering {
    static constexpr std::size_t remembered = 64;

    std::uint64_t round = 1;
    std::set<std::string> here;
    std::vector<std::uint64_t> broken;

    void add(const std::string& who, std::size_t size) {
        here.insert(who);
        if (here.size() >= size) begin_next();
    }
    void give_up() {
        broken.push_back(round);
        if (broken.size() > remembered) broken.erase(broken.begin());
        begin_next();
    }
    /// Whether all came to a round that is over. What is too long ago counts as broken.
    bool was_whole(std::uint64_t past) const {
        return past + remembered > round &&
               std::find(broken.begin(), broken.end(), past) == broken.end();
    }

    std::string encode() const {
        wire::writer to;
        to.u8(format);
        to.varint(round);
        to.varint(here.size());
        for (const std::string& each : here) put_text(to, each);
        to.varint(broken.size());
        for (const std::uint64_t each : broken) to.varint(each);
        return text_of(to);
    }
    bool decode(std::string_view text) {
        *this = {};
        if (text.empty()) return true;
        wire::reader from(std::as_bytes(std::span(text)));
        if (from.u8() != format) return false;
        round = from.varint();
        for (auto left = from.count(1); left > 0 && from.ok(); --left) here.insert(get_text(from));
        for (auto left = from.count(1); left > 0 && from.ok(); --left)
            broken.push_back(from.varint());
        return from.ok() && from.left() == 0;
    }

    friend bool operator==(const gathering&, const gathering&) = default;

private:
    static constexpr std::uint8_t format = 2;

    void begin_next() {
        ++round;
        here.clear();
    }
};

/// Enters one round after another.
class gathering_rule {
public:
    using value = gathering;
    enum class phase : std::uint8_t { outside, waiting, passed, timed_out };

    /// `first` is the round to enter first; 0: that of the first look.
    gathering_rule(std::string who, std::size_t size, std::uint64_t first = 0)
        : who_(std::move(who)), size_(size), next_(first) {
        if (size_ == 0) throw std::invalid_argument("nobody can meet nobody");
    }

    phase at() const { return phase_; }
    void enter(time_point until) {
        phase_ = phase::waiting;
        until_ = until;
    }

    wish decide(gathering& all, std::uint64_t, time_point now, statistics&) {
        look(all);
        if (phase_ != phase::waiting) return {wish::kind::watch, (time_point::max)()};
        if (now >= until_) {
            all.give_up();
            return {wish::kind::write, {}};
        }
        if (all.here.contains(who_)) return {wish::kind::watch, until_};
        all.add(who_, size_);
        return {wish::kind::write, {}};
    }
    void see(const gathering& all, std::uint64_t, time_point, bool, statistics&) { look(all); }
    static std::vector<std::uint32_t> bells(const gathering&, const gathering&) { return {}; }

    friend bool operator==(const gathering_rule&, const gathering_rule&) = default;

private:
    // Nobody is let into a later round than it has come for.
    void look(const gathering& all) {
        if (phase_ != phase::waiting) return;
        if (next_ == 0) next_ = all.round;
        if (all.round <= next_) return;
        const bool is_whole = all.was_whole(next_);
        phase_ = is_whole ? phase::passed : phase::timed_out;
        next_ = is_whole ? next_ + 1 : all.round;
    }

    std::string who_;
    std::size_t size_;
    phase phase_ = phase::outside;
    time_point until_;
    std::uint64_t next_; ///< the round to enter
};

} // namespace joinery::coordination::detail
