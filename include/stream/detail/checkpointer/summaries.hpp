// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/lattice.hpp"
#include "../../../wire/codec.hpp"
#include "core.hpp"

#include <concepts>
#include <cstdint>
#include <map>
#include <span>
#include <stdexcept>
#include <utility>
#include <variant>

namespace joinery::stream::detail::checkpointing {

/// Translates between the program's summaries and the core's bytes.
template <class Summary>
class summaries {
    static constexpr bool is_unused = std::same_as<Summary, std::monostate>;
    static_assert(is_unused || crdt::join_semilattice<Summary>,
                  "a summary is a CRDT, or a struct of them");

public:
    static summary_bytes merge(std::span<const summary_bytes* const> all) {
        Summary sum{};
        for (const summary_bytes* each : all) {
            [[maybe_unused]] const Summary one = value_of(*each);
            if constexpr (!is_unused) crdt::merge(sum, one);
        }
        return encoded(sum);
    }

    static checkpoint_snapshot<summary_bytes> encode(checkpoint_snapshot<Summary>&& of) {
        checkpoint_snapshot<summary_bytes> made{
            std::move(of.groups), std::move(of.inputs), {}, of.watermark};
        for (const auto& [group, value] : of.summaries) made.summaries[group] = encoded(value);
        return made;
    }

    static checkpoint_restore<Summary> decode(checkpoint_restore<summary_bytes>&& of) {
        std::map<std::uint32_t, Summary> values;
        for (const auto& [group, value] : of.summaries) values[group] = value_of(value);
        return {of.generation,         of.epoch,
                std::move(of.members), of.self,
                std::move(of.owners),  std::move(of.input_owners),
                std::move(of.groups),  std::move(of.inputs),
                std::move(values),     of.watermark,
                value_of(of.summary)};
    }
    static checkpoint_committed<Summary> decode(checkpoint_committed<summary_bytes>&& of) {
        return {of.generation, of.epoch, of.kind, of.watermark, value_of(of.summary)};
    }
    static checkpoint_finished<Summary> decode(checkpoint_finished<summary_bytes>&& of) {
        return {of.epoch, value_of(of.summary)};
    }
    static auto decode(auto without_summary) { return without_summary; }

private:
    static summary_bytes encoded([[maybe_unused]] const Summary& value) {
        if constexpr (!is_unused)
            if (!(value == Summary{})) return wire::encode(value);
        return {};
    }
    static Summary value_of(const summary_bytes& stored) {
        if (stored.empty()) return {};
        if constexpr (is_unused)
            throw std::invalid_argument("this program has none");
        else
            return wire::decode<Summary>(stored);
    }
};

} // namespace joinery::stream::detail::checkpointing
