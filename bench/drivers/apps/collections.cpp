// SPDX-License-Identifier: Apache-2.0
// Operations on bare collections of 4,000 entries, which three replicas have written.
#include "../joinery/workload.hpp"
#include "orders.hpp"
#include "phases.hpp"

#include <crdt/g_set.hpp>
#include <crdt/json.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/print.hpp>
#include <crdt/text.hpp>
#include <crdt/two_p_set.hpp>
#include <wire/codec.hpp>

#include <cstdint>
#include <map>
#include <sstream>
#include <string>
#include <vector>

namespace joinery::bench::driver {
namespace {

constexpr std::uint64_t entries = 4000;
constexpr std::uint64_t changed_entries = 200; ///< by which nearly equal states differ

struct write {
    crdt::replica_id writer;
    std::uint64_t stamp = 0;
    std::string key;
    std::string value;
};

/// Writes to the first keys. Each round has three writers of its own, and later stamps.
std::vector<write> writes_of(std::uint64_t round, std::uint64_t count) {
    std::vector<write> writes;
    for (std::uint64_t i = 0; i < count; ++i)
        writes.push_back({writer_id(round << 32U | i % 3), stamp_of(round * entries + i), key_of(i),
                          value_of(i + round)});
    return writes;
}

/// Fills a collection by put(collection, write), and then writes to some of its keys again.
template <class Collection>
Collection measure_collection(figures& measured, auto put) {
    const std::vector<write> first = writes_of(0, entries);
    Collection current;
    phase(measured, "insert", entries, [&] {
        for (const write& each : first) keep(put(current, each));
    });
    Collection receiver;
    phase(measured, "copy", entries, [&] { receiver = current; });

    const Collection outdated = current;
    std::vector<bytes> deltas;
    for (const write& each : writes_of(1, changed_entries))
        deltas.push_back(wire::encode(put(current, each)));
    phase(measured, "apply", deltas.size(), [&] {
        for (const bytes& delta : deltas) crdt::merge(receiver, wire::decode<Collection>(delta));
    });

    Collection caught_up = outdated, was_empty, decoded;
    bool is_behind = false;
    const bytes saved = wire::encode(current);
    phase(measured, "difference", entries, [&] { keep(crdt::difference(current, outdated)); });
    phase(measured, "leq", entries, [&] { is_behind = crdt::leq(outdated, current); });
    phase(measured, "merge-near", entries, [&] { crdt::merge(caught_up, current); });
    phase(measured, "merge-into-empty", entries, [&] { crdt::merge(was_empty, current); });
    phase(measured, "decode", entries, [&] { decoded = wire::decode<Collection>(saved); });

    require(is_behind, "an update is no inflation");
    for (const Collection* each : {&receiver, &caught_up, &was_empty, &decoded})
        require(*each == current, "two replicas differ");
    require(crdt::join(outdated, crdt::difference(current, outdated)) == current,
            "the difference lacks something");
    measured.add_digest("digest-deltas", digest_of_bytes(deltas));
    measured.add_digest("digest-state", digest_of_bytes(saved));
    return current;
}

/// Changes a value by change(value, id, letters), and at the end erases a random half of the keys.
template <class Value>
void measure_or_map(figures& measured, auto change) {
    using map = crdt::or_map<std::string, Value>;
    map values = measure_collection<map>(measured, [&](map& into, const write& what) {
        return into.update(what.writer, what.key,
                           [&](Value& value, auto id) { return change(value, id, what.value); });
    });

    std::vector<write> erasures = writes_of(2, entries);
    std::erase_if(erasures, [](const write& each) { return mix(each.stamp) % 2 == 0; });
    phase(measured, "erase", erasures.size(), [&] {
        for (const write& each : erasures) keep(values.erase(each.writer, each.key));
    });
    require(values.size() == entries - erasures.size(), "a key was not erased");
    measured.add_digest("digest-erased", digest_of_bytes(wire::encode(values)));
}

void texts(const arguments&, figures& measured) {
    measure_or_map<crdt::text>(measured, [](auto& text, auto id, const std::string& letters) {
        return text.insert(id, 0, letters);
    });
}

void registers(const arguments&, figures& measured) {
    measure_or_map<crdt::mv_register<std::string>>(
        measured, [](auto& values, auto id, const std::string& letters) {
            return values.assign(id, letters);
        });
}

template <class Set>
void set(const arguments&, figures& measured) {
    measure_collection<Set>(
        measured, [](Set& into, const write& what) { return into.add(what.writer, what.key); });
}

using lww_map = crdt::lww_map<std::string, std::string>;
using plain_map = std::map<std::string, std::string>;

lww_map put(lww_map& into, const write& what) {
    return into.put(what.writer, what.stamp, what.key, what.value);
}

void last_writer_wins(const arguments&, figures& measured) {
    measure_collection<lww_map>(measured, put);
}

std::string written_by_rapidjson(const plain_map& map) {
    const auto size_of = [](const std::string& text) { return static_cast<unsigned>(text.size()); };
    rapidjson::StringBuffer buffer;
    rapidjson::Writer<rapidjson::StringBuffer> out(buffer);
    out.StartObject();
    for (const auto& [key, value] : map) {
        out.Key(key.data(), size_of(key));
        out.String(value.data(), size_of(value));
    }
    out.EndObject();
    return buffer.GetString();
}

plain_map read_by_rapidjson(const std::string& json) {
    rapidjson::Document parsed;
    parsed.Parse(json.c_str());
    plain_map map;
    for (const auto& member : parsed.GetObject())
        map[member.name.GetString()] = member.value.GetString();
    return map;
}

/// An lww_map, and beside it RapidJSON with a std::map. Both sides must have the same JSON.
void json(const arguments&, figures& measured) {
    lww_map map, read;
    plain_map plain, plain_read;
    for (const write& each : writes_of(0, entries)) {
        put(map, each);
        plain[each.key] = each.value;
    }

    std::string written, plain_written;
    std::ostringstream printed;
    phase(measured, "print", entries, [&] { printed << map; });
    phase(measured, "to-json", entries, [&] { written = crdt::to_json(map); });
    phase(measured, "from-json", entries, [&] { read = crdt::from_json<lww_map>(written); });
    phase(measured, "rapidjson-write", entries,
          [&] { plain_written = written_by_rapidjson(plain); });
    phase(measured, "rapidjson-read", entries, [&] { plain_read = read_by_rapidjson(written); });

    require(written == plain_written, "RapidJSON writes other JSON");
    require(crdt::to_json(read) == written && plain_read == plain, "the JSON was read wrongly");
    measured.add_digest("digest-json", digest(written));
    measured.add_digest("digest-printed", digest(printed.view()));
}

const registration map_of_texts("texts", texts);
const registration map_of_registers("registers", registers);
const registration map_of_strings("lww_map", last_writer_wins);
const registration growing_set("g_set", set<crdt::g_set<std::string>>);
const registration two_phase_set("two_p_set", set<crdt::two_p_set<std::string>>);
const registration as_json("json", json);

} // namespace
} // namespace joinery::bench::driver
