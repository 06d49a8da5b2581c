// SPDX-License-Identifier: Apache-2.0
#pragma once

// Optional: nothing else includes this. It writes what a user sees of a state as JSON, and makes a
// state of such text: {"visits": 7, "tags": ["news"]}. JSON is for people and for other programs to
// read; what replicas send each other and store is the encoding.

#include "../wire/json.hpp"
#include "../wire/text.hpp"
#include "detail/json/json_reader.hpp"
#include "detail/json/show.hpp"
#include "entries.hpp"
#include "lattice.hpp"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::crdt {

namespace detail {

/// The sink of show() that hands everything to the JSON writer.
class json_text {
public:
    void nothing() { writer_.Null(); }
    void truth(bool value) { number(value ? "true" : "false"); } // X11 has a macro Bool
    void number(std::string_view digits) {
        writer_.RawValue(digits.data(), digits.size(), rapidjson::kNumberType);
    }
    void number(double value) {
        if (std::isfinite(value))
            writer_.Double(value);
        else
            writer_.Null();
    }
    void word(std::string_view name) { text(name); }
    void text(std::string_view value) {
        if (wire::plain_length(value) == value.size()) return plain_text(value);
        const auto valid = valid_text(value);
        writer_.String(valid.data(), static_cast<rapidjson::SizeType>(valid.size()));
    }
    void bytes(std::span<const std::byte> all) { text(wire::to_hex(all)); }

    void open(shape as) { as == shape::map ? writer_.StartObject() : writer_.StartArray(); }
    void close(shape as) { as == shape::map ? writer_.EndObject() : writer_.EndArray(); }
    void item() {}
    void member(std::string_view name) { text(name); }
    template <class Key>
    void open_map() {
        open(json_key<Key> ? shape::map : shape::list);
    }
    template <class Key>
    void close_map() {
        close(json_key<Key> ? shape::map : shape::list);
    }
    template <class Key>
    void key(const Key& k) {
        if constexpr (wire::detail::integer<Key>) {
            member(digits_of(k));
        } else if constexpr (json_key<Key>) {
            member(k);
        } else {
            open(shape::list);
            show(*this, k);
        }
    }
    template <class Key>
    void done() {
        if constexpr (!json_key<Key>) close(shape::list);
    }

    std::string line() const { return {buffer_.GetString(), buffer_.GetSize()}; }

private:
    /// The writer would look at each byte again, so it is only told that a string begins.
    void plain_text(std::string_view value) {
        writer_.RawValue("\"", 1, rapidjson::kStringType);
        char* const room = buffer_.Push(value.size() + 1);
        room[value.copy(room, value.size())] = '"';
    }
    /// JSON has characters only: a byte that is none becomes the one that stands for such.
    static std::string valid_text(std::string_view value) {
        std::string valid;
        while (true) {
            const std::size_t length = wire::valid_length(value);
            valid += value.substr(0, length);
            if (length == value.size()) return valid;
            valid += "\xef\xbf\xbd";
            value.remove_prefix(length + 1);
        }
    }

    rapidjson::StringBuffer buffer_;
    rapidjson::Writer<rapidjson::StringBuffer> writer_{buffer_};
};

} // namespace detail

/// What a user sees of a state, or of any value that a state can hold, as JSON in one line. A map
/// is an object if its keys are strings or integers, and a list of [key, value] otherwise.
template <class T>
std::string to_json(const T& value) {
    detail::json_text text;
    detail::show(text, value);
    return text.line();
}

namespace detail {

/// Parses `text` in place, so the strings of the result point into it. Throws wire::decode_error.
inline rapidjson::Document parse_json(std::string& text) {
    const std::size_t valid = wire::valid_length(text);
    const std::size_t first_zero = text.find('\0'); // where the parser stops
    constexpr std::string_view byte_order_mark = "\xef\xbb\xbf";
    if (text.starts_with(byte_order_mark)) text.replace(0, byte_order_mark.size(), "   ");
    rapidjson::Document read;
    read.ParseInsitu<rapidjson::kParseNumbersAsStringsFlag | rapidjson::kParseIterativeFlag>(
        text.data());
    if (read.HasParseError())
        throw wire::decode_error({wire::errc::bad_value, (std::min)(valid, read.GetErrorOffset())});
    if (valid < (std::min)(first_zero, text.size()))
        throw wire::decode_error({wire::errc::bad_value, valid});
    if (first_zero != std::string::npos)
        throw wire::decode_error({wire::errc::trailing_bytes, first_zero});
    return read;
}

template <class State, bool Strict>
State read_json(std::string_view text, stamp_t stamp) {
    std::string copy(text);
    const rapidjson::Document read = parse_json(copy);
    std::vector<State> writers;
    std::vector<replica_id> ids; // each is a hash of the whole text
    const auto change = [&](std::size_t writer, auto f) {
        while (ids.size() <= writer) ids.push_back(replica_id::of(text, ids.size()));
        if (writers.size() <= writer) writers.resize(writer + 1);
        f(writers[writer], ids[writer]);
    };
    json_reader<Strict>{stamp}.template fill<State>(read, change);
    if (writers.empty()) return State{};
    for (std::size_t i = 1; i < writers.size(); ++i) crdt::merge(writers[0], writers[i]);
    return std::move(writers[0]);
}

} // namespace detail

/// The state with the value that the text describes; to_json() or a person has written the text.
/// Its replica id is made from the text, so equal texts give equal states, and states of different
/// texts merge like those of any two replicas. Members that the text leaves out have their default
/// value. `stamp` is that of its assignments. Throws wire::decode_error if the text does not fit.
template <join_semilattice State>
State from_json(std::string_view text, stamp_t stamp = 1) {
    return detail::read_json<State, true>(text, stamp);
}

} // namespace joinery::crdt
