// SPDX-License-Identifier: Apache-2.0
#pragma once

// The processor and the presence whose data write_processors.hpp stores and processors_test.cpp
// opens. Types and names never change, since stored data has them.

#include "services.hpp"

#include <extras/shared_checkpointer.hpp>
#include <gossip/presence.hpp>

#include <utility>
#include <variant>

namespace compat {

struct lobby {
    BOOST_HANA_DEFINE_STRUCT(lobby, (gossip::presence<std::string, std::string>, online));
    static constexpr std::string_view schema_name = "lobby";
    friend bool operator==(const lobby&, const lobby&) = default;
};

inline gossip::engine<lobby> lobby_engine(std::uint64_t incarnation) {
    return {{.name = "ann", .address = "ann", .incarnation = incarnation}, incarnation};
}

using checkpointer = extras::shared_checkpointer<crdt::g_counter>;

/// Skips other events, and throws if none comes.
template <class Event>
Event await_event(checkpointer& checkpoints) {
    for (;;) {
        auto event = checkpoints.poll(60s);
        ensure(event.has_value(), "get an event of the checkpointer");
        if (auto* wanted = std::get_if<Event>(&*event)) return std::move(*wanted);
    }
}

/// Starts a worker, which adds one to the state, position and summary in an epoch, and stops.
/// Returns what it has restored.
inline checkpointer::restore count_in_group(const path& folder, std::uint32_t group) {
    extras::host host(named("ann", folder), {.is_ephemeral = true});
    const auto open = [file = (folder / "store.db").string()] { return extras::sqlite(file); };
    checkpointer checkpoints(host, open,
                             {.job = "counts",
                              .key_groups = 4,
                              .inputs = {"clicks"},
                              .interval = 1h,
                              .join_delay = 10ms,
                              .roll_call = 10ms});
    auto restored = await_event<checkpointer::restore>(checkpoints);
    checkpoints.confirm_restore(restored.generation);

    checkpointer::snapshot state{.groups = {{group, restored.groups.at(group)}},
                                 .inputs = restored.inputs,
                                 .summaries = restored.summaries,
                                 .watermark = 1000};
    state.groups.at(group).push_back(std::byte{'+'});
    state.inputs.at("clicks").position += '+';
    state.summaries.at(group).increment(checkpointer::id_of(group));

    checkpoints.stop();
    for (bool is_last = false; !is_last;) {
        const auto begin = await_event<checkpointer::begin>(checkpoints);
        checkpoints.submit(begin.generation, begin.epoch, state);
        is_last = await_event<checkpointer::committed>(checkpoints).is_last();
        checkpoints.confirm_commit(begin.generation, begin.epoch);
    }
    await_event<checkpointer::stopped>(checkpoints);
    return restored;
}

} // namespace compat
