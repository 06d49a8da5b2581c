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

#include <cmath>
#include <cstddef>
#include <span>
#include <string>
#include <string_view>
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
        const auto valid = valid_text(value);
        writer_.String(valid.data(), static_cast<rapidjson::SizeType>(valid.size()));
    }
    void bytes(std::span<const std::byte> all) { text(wire::to_hex(all)); }

    void open(shape as) { as == shape::map ? writer_.StartObject() : writer_.StartArray(); }
    void close(shape as) { as == shape::map ? writer_.EndObject() : writer_.EndArray(); }
    void item() {}
    void member(std::string_view name) {
        writer_.Key(name.data(), static_cast<rapidjson::SizeType>(name.size()));
    }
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
            member(valid_text(k));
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
    /// JSON has characters only: a byte that is none becomes the one that stands for such.
    static std::string valid_text(std::string_view value) {
        std::string valid;
        while (!value.empty()) {
            const auto length = wire::character_length(value);
            valid += length == 0 ? std::string_view("\xef\xbf\xbd") : value.substr(0, length);
            value.remove_prefix(length == 0 ? 1 : length);
        }
        return valid;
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

template <class State, bool Strict>
State read_json(std::string_view text, stamp_t stamp) {
    rapidjson::Document read;
    constexpr unsigned flags = rapidjson::kParseNumbersAsStringsFlag |
                               rapidjson::kParseIterativeFlag |
                               rapidjson::kParseValidateEncodingFlag;
    read.Parse<flags>(text.data(), text.size());
    if (read.HasParseError())
        throw wire::decode_error({wire::errc::bad_value, read.GetErrorOffset()});
    if (const auto end = text.find('\0'); end != text.npos) // where the parser stops
        throw wire::decode_error({wire::errc::trailing_bytes, end});
    std::vector<State> writers;
    std::vector<replica_id> ids; // each is a hash of the whole text
    const auto change = [&](std::size_t writer, auto f) {
        while (ids.size() <= writer) ids.push_back(replica_id::of(text, ids.size()));
        if (writers.size() <= writer) writers.resize(writer + 1);
        f(writers[writer], ids[writer]);
    };
    json_reader<Strict>{stamp}.template fill<State>(read, change);
    State all{};
    for (const auto& each : writers) crdt::merge(all, each);
    return all;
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
