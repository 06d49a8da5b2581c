// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "stored_boards.hpp"

#include <crdt/undo_history.hpp>
#include <gossip/random.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace stored_boards {

inline void expect(bool holds, std::string_view otherwise) {
    if (!holds) throw std::runtime_error(std::string(otherwise));
}

/// A stored board whose program can crash in any write, and whose record can be damaged.
class machine {
public:
    machine(std::uint64_t seed, gossip::sync_options options, std::size_t max_outbox)
        : dice_(seed), options_(std::move(options)), max_outbox_(max_outbox) {
        restart();
    }
    machine(const machine&) = delete;
    machine& operator=(const machine&) = delete;
    ~machine() = default;

    std::optional<document> doc;
    crdt::undo_history<board> history;

    const board& state() const { return doc->state(); }
    const memory_place& place() const { return place_; }
    bool has_crashed() const { return place_.fails; }

    void crash_in_write(std::uint64_t number) { writes_left_ = number; }
    void restart() {
        stop();
        doc.emplace(backend{this}, setup(), options_);
    }
    void restore(const memory_place& backup) {
        place_.records = backup.records;
        appended_.clear();
        restart();
    }

    /// Remembers where in the record the update with this mark lies.
    board update(const edit& f, const std::string& mark) {
        const std::size_t begin = record().size();
        const std::size_t replaces = place_.replaces;
        board delta = doc->update(f);
        if (place_.replaces == replaces) appended_.push_back({mark, begin, record().size()});
        return delta;
    }

    /// Changes a bit or zeroes a range, perhaps tears the last write too, and opens what is left.
    /// Returns whether that has needed a salvage.
    bool damage() {
        stop();
        bytes& all = record();
        const std::size_t begin = dice_.below(all.size());
        const std::size_t end = std::min(all.size(), begin + (dice_.chance(1, 2) ? 1 : 200));
        for (std::size_t at = begin; at < end; ++at)
            all[at] = end - begin == 1 ? all[at] ^ std::byte{4} : std::byte{0};
        if (dice_.chance(1, 2)) all.resize(all.size() - 5);

        const bool was_salvaged = open_or_salvage();
        for (const auto& [mark, from, to] : std::exchange(appended_, {})) {
            const bool is_intact = to <= all.size() && (to <= begin || end + link_bytes <= from);
            expect(!is_intact || state().marks.contains(mark), "damage has cost an intact update");
        }
        // Until its first write, a salvaged record is as damaged as before.
        doc->update(marking("salvaged"));
        return was_salvaged;
    }
    bool has_record() const { return place_.records.contains("document"); }

private:
    static constexpr std::size_t link_bytes = 8;

    struct appended_update {
        std::string mark;
        std::size_t begin, end;
    };
    struct backend {
        machine* owner;

        std::vector<storage::stored_record> read_all() const {
            return memory_backend{&owner->place_}.read_all();
        }
        std::vector<storage::store_result>
        perform(std::span<const storage::store_request> all) const {
            return owner->write(all.front());
        }
    };

    /// The write in which it crashes is made or not, and an append may be cut short.
    std::vector<storage::store_result> write(storage::store_request request) {
        const memory_backend disk{&place_};
        const bool is_append = request.what == storage::store_request::kind::append;
        if (!has_crashed() && writes_left_-- == 0) {
            if (is_append && dice_.chance(1, 2)) request.bytes.resize(request.bytes.size() / 2);
            if (dice_.chance(2, 3)) disk.perform({&request, 1});
            place_.fails = true;
        }
        if (!is_append) appended_.clear();
        return disk.perform({&request, 1});
    }
    bytes& record() {
        static bytes none;
        return has_record() ? place_.records.at("document") : none;
    }
    void stop() {
        doc.reset();
        place_.fails = false;
        writes_left_ = UINT64_MAX;
    }
    bool open_or_salvage() {
        try {
            doc.emplace(backend{this}, setup(), options_);
            return false;
        } catch (const gossip::document_damaged&) {
            doc = document::salvage(backend{this}, setup(), options_);
            return true;
        }
    }
    gossip::detail::document_setup setup() {
        gossip::detail::document_setup chosen(gossip::test_seed{dice_.next()});
        chosen.min_log = 1000;
        chosen.max_outbox = max_outbox_;
        chosen.outbox_percent = 0;
        return chosen;
    }

    gossip::random dice_;
    gossip::sync_options options_;
    std::size_t max_outbox_;
    memory_place place_;
    std::uint64_t writes_left_ = UINT64_MAX;
    std::vector<appended_update> appended_; ///< since the record was last replaced
};

} // namespace stored_boards
