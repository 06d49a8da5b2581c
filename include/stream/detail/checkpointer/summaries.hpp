// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/lattice.hpp"
#include "../../../wire/codec.hpp"
#include "core.hpp"

#include <concepts>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <stdexcept>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// Counts the fields of all structs in a type, as far as they are fields or template arguments.
/// `Depth` ends the search in a recursive type.
template <class T, int Depth = 8>
struct field_count {
    template <template <class...> class Template, class... Argument>
    static constexpr std::uint32_t of_arguments(const Template<Argument...>*) {
        return (0 + ... + field_count<Argument, Depth - 1>::value());
    }
    template <class... Field>
    static constexpr std::uint32_t of_fields(wire::fields<Field...>) {
        return (0 + ... + (1 + field_count<typename Field::template type<T>, Depth - 1>::value()));
    }

    static constexpr std::uint32_t value() {
        if constexpr (Depth == 0 || !std::is_class_v<T> || !requires { sizeof(T); })
            return 0;
        else if constexpr (wire::reflected<T>)
            return of_fields(wire::fields_of<T>{});
        else if constexpr (requires(const T* object) { of_arguments(object); })
            return of_arguments(static_cast<const T*>(nullptr));
        else
            return 0;
    }
};

/// Translates between the program's summaries and the core's bytes.
template <class Summary>
class summaries {
    static constexpr bool is_unused = std::same_as<Summary, std::monostate>;
    static_assert(is_unused || crdt::join_semilattice<Summary>,
                  "a summary is a CRDT, or a struct of them");
    /// A consumer derives its summaries from its tables, so it can do without the stored ones.
    static constexpr bool is_derived = requires(Summary& it) { it.note_skipped_fields(); };

public:
    static summary_codec functions() {
        return {&merge, &is_readable, field_count<Summary>::value()};
    }

    /// The summaries for which `is_dropped` holds count as empty, whatever their type. A merge
    /// notes that it lacks them.
    static summary_codec functions_without(auto is_dropped) {
        const auto merge_others = [=](std::span<const summary_bytes* const> all) {
            std::vector<const summary_bytes*> others;
            for (const summary_bytes* each : all)
                if (!is_dropped(*each)) others.push_back(each);
            Summary sum = sum_of(others);
            if constexpr (is_derived)
                if (others.size() != all.size()) sum.note_partial_drop();
            return encoded(sum);
        };
        const auto can_read = [=](const summary_bytes& stored) {
            return is_dropped(stored) || is_readable(stored);
        };
        return {merge_others, can_read, field_count<Summary>::value()};
    }

    static summary_bytes merge(std::span<const summary_bytes* const> all) {
        return encoded(sum_of(all));
    }

    static checkpoint_snapshot<summary_bytes> encode(checkpoint_snapshot<Summary>&& of) {
        checkpoint_snapshot<summary_bytes> result{
            std::move(of.groups), std::move(of.inputs), {}, of.watermark, std::move(of.journals)};
        for (const auto& [group, value] : of.summaries) result.summaries[group] = encoded(value);
        return result;
    }

    static checkpoint_restore<Summary> decode(checkpoint_restore<summary_bytes>&& of) {
        std::map<std::uint32_t, Summary> values;
        if constexpr (!is_derived)
            for (const auto& [group, value] : of.summaries) values[group] = value_of(value);
        return {of.generation,
                of.epoch,
                std::move(of.members),
                of.self,
                std::move(of.owners),
                std::move(of.input_owners),
                std::move(of.groups),
                std::move(of.inputs),
                std::move(values),
                of.watermark,
                accepted(of.summary),
                of.token,
                of.is_after_end,
                of.last_watermark,
                std::move(of.journals),
                std::move(of.input_groups),
                std::move(of.first_position)};
    }
    static checkpoint_committed<Summary> decode(checkpoint_committed<summary_bytes>&& of) {
        return {of.generation, of.epoch, of.kind, of.watermark, accepted(of.summary)};
    }
    static checkpoint_finished<Summary> decode(checkpoint_finished<summary_bytes>&& of) {
        return {of.epoch, accepted(of.summary)};
    }
    static auto decode(auto without_summary) { return without_summary; }

private:
    static Summary sum_of(std::span<const summary_bytes* const> all) {
        Summary sum{};
        for (const summary_bytes* each : all) {
            [[maybe_unused]] const Summary one = value_of(*each);
            if constexpr (is_derived)
                sum.merge_other_groups(one);
            else if constexpr (!is_unused)
                crdt::merge(sum, one);
        }
        return sum;
    }
    static bool is_readable(const summary_bytes& stored) {
        return known_fields_of(stored).has_value();
    }
    /// Of a summary that the core has accepted. Only a dropped one can be unreadable.
    static Summary accepted(const summary_bytes& stored) {
        if constexpr (is_derived) return known_fields_of(stored).value_or(Summary{});
        return known_fields_of(stored).value();
    }
    static std::optional<Summary> known_fields_of(const summary_bytes& stored) {
        if (stored.empty()) return Summary{};
        if constexpr (is_unused) {
            return std::nullopt;
        } else {
            wire::error error;
            wire::detail::stored_reader r(stored, {}, wire::unknown_fields::skip);
            return wire::detail::decode_frame<Summary>(r, error);
        }
    }
    static summary_bytes encoded([[maybe_unused]] const Summary& value) {
        if constexpr (!is_unused)
            if (!crdt::is_bottom(value)) return wire::encode(value);
        return {};
    }
    static Summary value_of(const summary_bytes& stored) {
        if (stored.empty()) return {};
        if constexpr (is_unused)
            throw std::invalid_argument("this program has none");
        else if constexpr (is_derived)
            return Summary::from_bytes(stored);
        else
            return wire::detail::decode_stored<Summary>(stored);
    }
};

} // namespace joinery::stream::detail::checkpointing
