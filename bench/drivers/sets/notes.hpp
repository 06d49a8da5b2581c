// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../joinery/workload.hpp"
#include "memory_folder.hpp"

#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/text.hpp>
#include <gossip/document_set.hpp>

#include <cstddef>
#include <cstdint>
#include <format>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <utility>

// The documents of all workloads. ../node/automerge-repo.mjs writes the same ones.
namespace joinery::bench::driver::sets {

struct note {
    crdt::or_map<std::string, crdt::mv_register<std::string>> fields;
    crdt::text body;

    bool operator==(const note&) const = default;
};

using note_set = gossip::document_set<note>;

inline std::size_t number_at(const arguments& given, std::size_t index) {
    return std::stoul(given.at(index));
}

/// Each start of a set needs another one.
inline std::uint64_t last_seed = 0;

inline gossip::test_seed next_seed() { return gossip::test_seed{++last_seed}; }

/// It has 22 bytes. A folder has 100 documents.
inline std::string name_of(std::size_t document) {
    return std::format("u{:04}/{:016x}", document / 100, wire::mix(document));
}

/// Letters that compress to about a half, as prose does.
inline std::string prose(std::size_t letters) {
    constexpr std::string_view alphabet = "etaoinshrdlucmf ";
    std::minstd_rand random;
    std::string text(letters, ' ');
    for (char& each : text) each = alphabet[random() % alphabet.size()];
    return text;
}

inline void set_field(note_set& set, std::size_t document, const std::string& key) {
    const auto assign = [](auto& field, auto id) {
        return field.assign(id, "some twenty letters.");
    };
    set.open(name_of(document))->update(&note::fields, [&](auto& fields, auto id) {
        return fields.update(id, key, assign);
    });
}

/// Types at the end, unless a position is given.
inline note type(auto& document, std::string_view letters, std::optional<std::size_t> at = {}) {
    return document.update(&note::body, [&](crdt::text& body, auto id) {
        return body.insert(id, at.value_or(body.size()), letters);
    });
}

inline void write_notes(note_set& set, std::size_t count, std::size_t letters) {
    const std::string body = prose(letters);
    for (std::size_t document = 0; document < count; ++document) {
        set_field(set, document, "title");
        type(*set.open(name_of(document)), body);
    }
}

/// Compares a sample of the documents.
inline void require_equal(note_set& device, note_set& server, std::size_t count) {
    require(device.unsent().empty(), "a document is unsent");
    require(device.names() == server.names(), "the names differ");
    for (std::size_t document = 0; document < count; document += 1 + count / 20) {
        const std::string name = name_of(document);
        require(device.open(name)->state() == server.open(name)->state(), "a document differs");
    }
}

/// A set with its folder in memory.
struct machine {
    memory_folder folder;
    std::optional<note_set> set;

    explicit machine(memory_folder found = {}) : folder(std::move(found)) { restart(); }
    machine(const machine&) = delete;
    machine& operator=(const machine&) = delete;

    /// Afterwards no document is open, and the folder's counts are zero.
    void restart() {
        set.reset();
        set.emplace(folder_backend{&folder}, next_seed());
        folder.counts = {};
    }
    note_set::handle open(std::size_t document) { return set->open(name_of(document)); }
    std::size_t letters_of(std::size_t document) { return open(document)->state().body.size(); }
};

} // namespace joinery::bench::driver::sets
