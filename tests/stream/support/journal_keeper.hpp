// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stream/keyed_state.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <stdexcept>
#include <variant>
#include <vector>

namespace keyed_support {

using namespace joinery;
using appends = std::map<std::uint32_t, stream::checkpoint_append>;
using restore_event = stream::checkpoint_restore<std::monostate>;

/// Keeps journals as a checkpointer does, without workers and objects. A copy is a savepoint.
struct journal_keeper {
    struct journal {
        stream::checkpoint_journal about;
        std::vector<std::byte> bytes;
    };

    std::uint64_t generation = 0, epoch = 0;
    std::map<std::uint32_t, journal> journals{{0, {}}, {1, {}}};

    std::size_t size() const {
        std::size_t sum = 0;
        for (const auto& each : journals) sum += each.second.bytes.size();
        return sum;
    }

    restore_event next_generation() {
        restore_event made;
        made.generation = ++generation;
        made.epoch = epoch;
        for (auto& [group, each] : journals) {
            each.about.token = generation;
            made.journals[group] = each.about;
            made.groups[group] = {};
        }
        return made;
    }
    /// Hands out the second half of each journal first. Returns the fetched groups.
    std::vector<std::uint32_t> restore(stream::keyed_state& state,
                                       const restore_event& event) const {
        std::vector<std::uint32_t> fetched = state.begin_restore(event);
        for (const std::uint32_t group : fetched) {
            const auto& [about, bytes] = journals.at(group);
            const auto middle = bytes.begin() + std::ssize(bytes) / 2;
            state.load({group, about.begin + bytes.size() / 2, {middle, bytes.end()}});
            if (bytes.size() > 1) state.load({group, about.begin, {bytes.begin(), middle}});
        }
        return fetched;
    }
    std::vector<std::uint32_t> restore(stream::keyed_state& state) {
        return restore(state, next_generation());
    }

    /// Returns the appended bytes.
    std::size_t commit(const appends& all) {
        ++epoch;
        std::size_t appended = 0;
        for (const auto& [group, append] : all) {
            auto& [about, bytes] = journals.at(group);
            if (append.previous != about.version)
                throw std::logic_error("a journal is not continued");
            bytes.erase(bytes.begin(),
                        bytes.begin() + static_cast<std::ptrdiff_t>(append.begin - about.begin));
            bytes.insert(bytes.end(), append.bytes.begin(), append.bytes.end());
            about.append(epoch, append.bytes, append.begin);
            appended += append.bytes.size();
        }
        return appended;
    }
    std::size_t run_epoch(stream::keyed_state& state) {
        const std::size_t appended = commit(state.seal(epoch + 1));
        state.commit(epoch);
        return appended;
    }
};

} // namespace keyed_support
