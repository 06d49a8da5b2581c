// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/hex.hpp"
#include "../wire/reader.hpp"
#include "../wire/text.hpp"
#include "../wire/writer.hpp"
#include "detail/container/compare_keys.hpp"
#include "detail/counter/capped_sum.hpp"
#include "detail/counter/text_counts.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::crdt {

namespace detail {

template <class Self, std::size_t K, std::size_t Counters>
class top_sketches;

/// Appends a JSON string. A byte that is no UTF-8 becomes U+FFFD; so does NUL, which PostgreSQL's
/// jsonb refuses.
inline void append_json_string(std::string& out, std::string_view text) {
    out += '"';
    while (!text.empty()) {
        const auto length = wire::character_length(text);
        const unsigned first = static_cast<unsigned char>(text[0]);
        if (length == 0 || first == 0) {
            out += "\xef\xbf\xbd";
        } else if (first < 0x20) {
            out += "\\u" + containers::to_hex(first, 4);
        } else {
            if (first == '"' || first == '\\') out += '\\';
            out += text.substr(0, length);
        }
        text.remove_prefix(length == 0 ? 1 : length);
    }
    out += '"';
}

} // namespace detail

/// The K most frequent strings, in bounded space. It adds up and is no lattice; crdt::top is one.
///
/// State      at most m counters, 10 K unless set_counters has chosen m; how much was taken from
///            each to make room.
/// Value      the K greatest counts. None is too high, and none is more than max_error() too low,
///            which is at most N / (m + 1) after N strings, and 0 while at most m differ.
/// Invariant  the state depends on the order of adds and combines, and on nothing else. Without a
///            chosen m, bytes and value are those of the sketches that 0.3 has stored.
/// Cost       add O(length) amortised for any m, without allocation for a string that has a
///            counter; all else O(n log n) for the n counters in use.
/// Source     Misra and Gries 1982; Agarwal et al. 2012, Mergeable summaries.
template <std::size_t K>
class top_sketch {
    static_assert(K >= 1 && K <= 1000, "from the most frequent string to the first thousand");

public:
    static constexpr std::string_view schema_name = "top_sketch";
    /// An array's length is part of its identity, so that sizes do not mix.
    using schema_parameters = std::tuple<std::array<std::uint8_t, K>>;

    static constexpr std::size_t max_counters = 10 * K; ///< unless another number is chosen
    static constexpr std::size_t counter_limit = 16'384;

    /// Whether set_counters takes this number.
    static constexpr bool allows_counters(std::uint64_t n) {
        return n == 0 || (n >= K && n <= counter_limit);
    }
    /// Chooses the number of counters from now on; 0 undoes the choice. The error so far stays.
    /// Throws std::invalid_argument for any other number outside K to counter_limit.
    void set_counters(std::size_t n) {
        if (n == chosen_) return;
        if (!allows_counters(n)) throw std::invalid_argument("top<K> takes K to 16,384 counters");
        lower_to_fit(n != 0 ? n : max_counters);
        chosen_ = n;
    }
    /// How many different strings it counts exactly.
    std::size_t counters() const { return chosen_ != 0 ? chosen_ : max_counters; }

    /// Counts a string of any bytes.
    void add(std::string_view text) {
        const counts::key key(text);
        if (counts_.increase(key, 1)) return;
        if (counts_.size() < counters())
            counts_.insert(key, 1);
        else
            lower(1);
    }

    /// Counts all that the other one has counted. Of two chosen sizes, the greater one holds.
    void combine(const top_sketch& other) {
        top_sketch both = *this;
        both.chosen_ = (std::max)(chosen_, other.chosen_);
        both.error_ = detail::capped_sum(error_, other.error_);
        both.counts_.add_all(other.counts_);
        both.lower_to_fit(both.counters());
        *this = std::move(both);
    }

    /// What was counted since this sketch was `earlier`, within the result's max_error().
    top_sketch since(const top_sketch& earlier) const {
        top_sketch news;
        news.chosen_ = chosen_;
        news.error_ = error_ - (std::min)(error_, earlier.error_);
        for (const auto& [text, times] : counts_.entries())
            if (const auto old = earlier.count(text); times > old)
                news.counts_.insert(counts::key(text), times - old);
        return news;
    }

    /// Up to K strings with their counts, the most frequent first; ties in the order of bytes. With
    /// chosen counters, only those whose count exceeds max_error().
    std::vector<std::pair<std::string, std::uint64_t>> value() const {
        const auto first = greatest_above(noise());
        return {first.begin(), first.end()};
    }

    /// value() as [["/",12],["/cart",3]]; valid JSON whatever the bytes.
    std::string json() const { return json_above(noise()); }
    /// {"max_error":2,"top":[["/",12],["/cart",3]]}, with the counts that exceed the error.
    std::string json_with_error() const {
        return R"({"max_error":)" + std::to_string(error_) + R"(,"top":)" + json_above(error_) +
               '}';
    }

    /// The count of any string, 0 if it has no counter.
    std::uint64_t count(std::string_view text) const { return counts_.count(counts::key(text)); }
    /// No count is more than this below the true one.
    std::uint64_t max_error() const { return error_; }
    /// Whether the counts are exact, or K of them exceed max_error(): those strings are then more
    /// frequent than any that has lost its counter.
    bool is_reliable() const { return error_ == 0 || greatest_above(error_).size() == K; }

    void write(wire::writer& w) const {
        w.varint(error_);
        if (chosen_ != 0) w.varint(max_counters + chosen_);
        w.varint(counts_.size());
        counts_.for_each_sorted([&w](std::string_view text, std::uint64_t times) {
            w.varint(text.size());
            w.raw(std::as_bytes(std::span(text.data(), text.size())));
            w.varint(times);
        });
    }
    void read(wire::reader& r) {
        *this = {};
        error_ = r.varint();
        const auto n = read_sizes(r);
        counts_.reserve(n);
        std::string_view last;
        for (std::size_t i = 0; i < n && r.ok(); ++i) {
            const auto bytes = r.raw(r.length());
            const std::string_view text(reinterpret_cast<const char*>(bytes.data()), bytes.size());
            const auto times = r.varint();
            if (times == 0) r.fail(wire::errc::bad_value);
            if (i != 0 && !detail::key_less(last, text)) r.fail(wire::errc::non_canonical);
            if (r.ok() && r.take_memory(text.size(), 3)) counts_.insert(counts::key(text), times);
            last = text;
        }
        if (!r.ok()) *this = {};
    }

    friend bool operator==(const top_sketch&, const top_sketch&) = default;

private:
    template <class, std::size_t, std::size_t>
    friend class detail::top_sketches;

    using counts = detail::text_counts;

    /// Reads the chosen number of counters, if there is one, and returns how many follow.
    std::size_t read_sizes(wire::reader& r) {
        std::uint64_t n = r.varint();
        if (n > max_counters && allows_counters(n - max_counters)) {
            chosen_ = wire::as_size(n - max_counters);
            n = r.varint();
        }
        if (n > counters()) r.fail(wire::errc::bad_value);
        if (n > r.left() / 2) r.fail(wire::errc::truncated);
        const auto size = r.ok() ? wire::as_size(n) : 0;
        return r.take_items(size, counts::counter_memory) ? size : 0;
    }

    void lower(std::uint64_t by) {
        counts_.lower(by);
        error_ = detail::capped_sum(error_, by);
    }

    void lower_to_fit(std::size_t n) {
        if (counts_.size() <= n) return;
        auto all = counts_.entries();
        const auto excess = all.begin() + static_cast<std::ptrdiff_t>(n);
        std::nth_element(all.begin(), excess, all.end(),
                         [](const auto& a, const auto& b) { return a.second > b.second; });
        lower(excess->second);
    }

    std::uint64_t noise() const { return chosen_ != 0 ? error_ : 0; }

    std::vector<counts::entry> greatest_above(std::uint64_t floor) const {
        auto all = counts_.entries();
        std::erase_if(all, [floor](const auto& each) { return each.second <= floor; });
        const auto end = all.begin() + static_cast<std::ptrdiff_t>((std::min)(K, all.size()));
        std::partial_sort(all.begin(), end, all.end(), [](const auto& a, const auto& b) {
            return a.second != b.second ? a.second > b.second : a.first < b.first;
        });
        all.erase(end, all.end());
        return all;
    }

    std::string json_above(std::uint64_t floor) const {
        std::string out = "[";
        for (const auto& [text, times] : greatest_above(floor)) {
            out += out.size() == 1 ? "[" : ",[";
            detail::append_json_string(out, text);
            out += ',';
            out += std::to_string(times);
            out += ']';
        }
        return out + ']';
    }

    counts counts_;
    std::uint64_t error_ = 0;
    std::size_t chosen_ = 0;
};

} // namespace joinery::crdt
