// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sink.hpp"

#include <cereal/archives/portable_binary.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/unordered_map.hpp>
#include <cereal/types/vector.hpp>

#include <cstddef>
#include <cstdint>
#include <span>
#include <sstream>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

namespace processor {

using bytes = std::vector<std::byte>;

/// FNV-1a. Unlike std::hash it is the same in every build, as stored state requires.
inline std::uint32_t group_of(std::string_view word, std::size_t key_groups) {
    std::uint32_t hash = 2166136261U;
    for (const char c : word) hash = (hash ^ static_cast<unsigned char>(c)) * 16777619U;
    return hash % static_cast<std::uint32_t>(key_groups);
}

void serialize(auto& archive, transaction_id& id) { archive(id.group, id.generation, id.epoch); }

/// The operator, with the state of one key group. A word starts the group's timer; when it fires,
/// each word seen since gets a row. That depends on the clock, so a replay emits other rows.
class key_group {
public:
    /// What has happened since the previous snapshot.
    struct activity {
        std::uint64_t words = 0, new_words = 0, rows = 0;
    };
    struct snapshot {
        bytes state;
        activity added;
    };

    explicit key_group(const bytes& saved) {
        if (saved.empty()) return;
        std::istringstream in(
            std::string(reinterpret_cast<const char*>(saved.data()), saved.size()));
        cereal::PortableBinaryInputArchive archive(in);
        archive(counters_, timer_ms_, prepared_);
    }

    void add(std::string_view word, std::uint64_t due_ms) {
        if (++counters_[std::string(word)].total == 1) ++added_.new_words;
        ++added_.words;
        if (timer_ms_ == 0) timer_ms_ = due_ms;
    }

    void fire_timer_if_due(std::uint64_t now_ms) {
        if (timer_ms_ == 0 || now_ms < timer_ms_) return;
        timer_ms_ = 0;
        for (auto& [word, each] : counters_) {
            if (each.emitted == each.total) continue;
            rows_.push_back({word, each.total - each.emitted, each.total});
            each.emitted = each.total;
            ++added_.rows;
        }
    }

    bool has_changed() const { return added_.words > 0 || added_.rows > 0; }

    /// Prepares the epoch's output. The snapshot names it, so whoever restores can commit it.
    snapshot take_snapshot(sink& output, transaction_id id) {
        if (!rows_.empty()) {
            output.prepare(id, std::exchange(rows_, {}));
            prepared_.push_back(id);
        }
        std::ostringstream out;
        cereal::PortableBinaryOutputArchive archive(out);
        archive(counters_, timer_ms_, prepared_);
        const std::string text = std::move(out).str();
        const auto state = std::as_bytes(std::span(text));
        return {bytes(state.begin(), state.end()), std::exchange(added_, {})};
    }

    void commit_up_to(sink& output, std::uint64_t epoch) {
        while (!prepared_.empty() && prepared_.front().epoch <= epoch) {
            output.commit(prepared_.front());
            prepared_.erase(prepared_.begin());
        }
    }

private:
    struct counter {
        std::uint64_t total = 0, emitted = 0;
        void serialize(auto& archive) { archive(total, emitted); }
    };

    // In each snapshot
    std::unordered_map<std::string, counter> counters_;
    std::uint64_t timer_ms_ = 0; ///< Unix time; 0 if not set
    std::vector<transaction_id> prepared_;

    // Since the last one
    std::vector<row> rows_;
    activity added_;
};

} // namespace processor
