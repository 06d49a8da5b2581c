// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/json.hpp"
#include "../../../gossip/engine.hpp"
#include "tool.hpp"

#include <ostream>
#include <stdexcept>
#include <string>

namespace joinery::extras::detail {

/// Erases a T's presence fields from its JSON, and says so. Their entries belong to runs.
template <class T>
void erase_presence(rapidjson::Value& json, const std::string& prefix, std::ostream& err) {
    if (!json.IsObject()) return;
    wire::for_each_field<T>([&]<class Field>(Field) {
        using type = typename Field::template type<T>;
        const auto at = json.FindMember(Field::name());
        if (at == json.MemberEnd()) return;
        if constexpr (gossip::detail::presence_field<type>) {
            json.EraseMember(at);
            err << prefix << Field::name()
                << " is left empty: only a running member puts entries into a presence\n";
        } else if constexpr (gossip::detail::has_presence<type>()) {
            erase_presence<type>(at->value, prefix + Field::name() + ".", err);
        }
    });
}

/// Writing JSON is recursive, so this one stops at a depth that no state has.
struct shallow_writer : rapidjson::Writer<rapidjson::StringBuffer> {
    using Writer::Writer;
    bool has_room() const { return level_stack_.GetSize() < 256 * sizeof(Level); }
    // NOLINTBEGIN(readability-identifier-naming): RapidJSON's names
    bool StartArray() { return has_room() && Writer::StartArray(); }
    bool StartObject() { return has_room() && Writer::StartObject(); }
    // NOLINTEND(readability-identifier-naming)
};

/// The state of a JSON file.
template <class State>
State imported(const std::string& path, [[maybe_unused]] std::ostream& err) try {
    std::string text = read_file(path);
    if constexpr (wire::reflected<State> && gossip::detail::has_presence<State>()) {
        rapidjson::Document json;
        json.Parse<rapidjson::kParseNumbersAsStringsFlag | rapidjson::kParseIterativeFlag>(
            text.c_str());
        if (!json.HasParseError() && text.find('\0') == std::string::npos) {
            erase_presence<State>(json, path + ": ", err);
            rapidjson::StringBuffer rest;
            shallow_writer writer(rest);
            json.Accept(writer); // read_json() refuses what has stopped early
            text.assign(rest.GetString(), rest.GetSize());
        }
    }
    return crdt::detail::read_json<State, false>(text, 1);
} catch (const wire::decode_error& wrong) {
    throw std::runtime_error(path + " is not JSON as `export` writes it: " + wrong.what());
}

} // namespace joinery::extras::detail
