// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../cell.hpp"
#include "../statistics.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace joinery::coordination::detail {

/// What a rule wants when it has seen a cell.
struct wish {
    enum class kind : std::uint8_t { nothing, write, watch, watch_bell };
    kind what = kind::nothing;
    time_point until;
    std::uint32_t bell = 0;
};

/// Brings a rule and a cell together, without I/O.
///
/// State      the cell as it was last seen, the request on its way, bells to ring.
/// Invariant  a write is made from what the rule has seen, or not at all. After a call without an
///            outcome the cell is read before anything else, so nothing is repeated blindly.
/// Rule has: a type `value` with encode() and decode(); decide(), which may change the value and
/// then wishes to write it; see(), called after each look at the cell; bells(before, after).
template <class Rule>
class participant {
public:
    using value = typename Rule::value;

    participant(std::string cell, Rule rule) : cell_(std::move(cell)), rule_(std::move(rule)) {}

    Rule& rule() { return rule_; }
    const Rule& rule() const { return rule_; }
    const std::string& cell() const { return cell_; }
    const value& seen() const { return seen_; }
    const coordination::statistics& statistics() const { return counts_; }
    /// The cell has something else, or is of a later version. It stays as it is.
    bool is_unreadable() const { return is_unreadable_; }
    const std::string& reason() const { return reason_; }
    bool has_bells() const { return !bells_.empty(); }

    /// Another object is the holder once this one was moved from.
    bool is_moved() const { return cell_.empty(); }
    void check() const {
        if (is_moved()) throw std::logic_error("this object was moved from");
    }

    std::optional<request> poll_request(time_point now) {
        check();
        next_deadline_ = retry_;
        if (now < retry_) return std::nullopt;
        if (!bells_.empty()) {
            if (!bell_version_) return ask(request::kind::read, bell_name(bells_.back()));
            return ask(request::kind::write, bell_name(bells_.back()), *bell_version_);
        }
        if (!is_fresh_) return ask(request::kind::read, cell_);
        if (is_unreadable_)
            return ask(request::kind::watch, cell_, version_, now + std::chrono::seconds(1));
        next_ = seen_;
        const wish its = rule_.decide(next_, version_, now, counts_);
        switch (its.what) {
            case wish::kind::write: {
                auto made = ask(request::kind::write, cell_, version_);
                made.value = next_.encode();
                return made;
            }
            case wish::kind::watch: return ask(request::kind::watch, cell_, version_, its.until);
            case wish::kind::watch_bell:
                if (heard_bell_ != its.bell) heard_version_ = 0;
                heard_bell_ = its.bell;
                return ask(request::kind::watch, bell_name(its.bell), heard_version_, its.until);
            default: next_deadline_ = (time_point::max)(); return std::nullopt;
        }
    }
    /// When to ask again, if poll_request had nothing and nobody calls the rule meanwhile.
    time_point next_deadline() const { return next_deadline_; }

    void receive(const request& asked, const answer& got, time_point now) {
        if (asked.id != last_) {
            ++counts_.late;
            return;
        }
        ++last_;
        const bool is_answered = got.what != outcome::unknown && got.what != outcome::unavailable;
        reason_ = is_answered ? std::string() : got.reason;
        if (!bells_.empty()) return rung(asked, got, is_answered);
        if (!is_answered) {
            ++counts_.unanswered;
            is_fresh_ = false;
            retry_ = now + pause;
            return;
        }
        if (got.what == outcome::unchanged) return;
        if (asked.cell != cell_) {
            ++counts_.wakeups;
            heard_version_ = got.version;
            is_fresh_ = false;
            return;
        }
        if (got.version < version_) return fell(got.version, now);
        fallen_since_.reset();
        look(asked, got, now);
    }

    friend bool operator==(const participant&, const participant&) = default;

private:
    static constexpr duration pause = std::chrono::milliseconds(10);
    static constexpr duration longest_lag = std::chrono::seconds(2);

    std::string bell_name(std::uint32_t bell) const {
        return cell_ + "/bell/" + std::to_string(bell);
    }
    request ask(request::kind what, const std::string& cell, std::uint64_t version = 0,
                time_point until = {}) const {
        return {what, last_, cell, version, {}, until};
    }
    // A replica that lags catches up. A store that was set back does not, and refuses every write.
    void fell(std::uint64_t version, time_point now) {
        ++counts_.older;
        is_fresh_ = false;
        retry_ = now + pause;
        reason_ = "the version of cell " + cell_ + " fell from " + std::to_string(version_) +
                  " to " + std::to_string(version) + ": it was deleted, or a backup was restored";
        if (!fallen_since_) fallen_since_ = now;
        if (now - *fallen_since_ >= longest_lag) throw store_set_back(reason_);
    }
    void look(const request& asked, const answer& got, time_point now) {
        const bool wrote = asked.what == request::kind::write && got.what == outcome::done;
        if (wrote) {
            ++counts_.writes;
            bells_ = rule_.bells(seen_, next_);
            seen_ = next_;
        } else {
            if (asked.what == request::kind::write) ++counts_.contended;
            if (asked.what == request::kind::watch) ++counts_.wakeups;
            is_unreadable_ = !seen_.decode(got.value);
        }
        version_ = got.version;
        is_fresh_ = true;
        if (!is_unreadable_) rule_.see(seen_, version_, now, wrote, counts_);
    }
    // Another process may ring at the same time. One that misses its bell looks at the cell later.
    void rung(const request& asked, const answer& got, bool is_answered) {
        if (asked.what == request::kind::read && is_answered) {
            bell_version_ = got.version;
            return;
        }
        bells_.pop_back();
        bell_version_.reset();
    }

    std::string cell_;
    Rule rule_;
    coordination::statistics counts_;
    value seen_, next_;
    std::uint64_t version_ = 0;
    std::uint64_t last_ = 1;
    bool is_fresh_ = false, is_unreadable_ = false;
    time_point retry_, next_deadline_;
    std::optional<time_point> fallen_since_;
    std::string reason_;
    std::vector<std::uint32_t> bells_; ///< to ring
    std::optional<std::uint64_t> bell_version_;
    std::uint32_t heard_bell_ = 0; ///< the own one
    std::uint64_t heard_version_ = 0;
};

} // namespace joinery::coordination::detail
