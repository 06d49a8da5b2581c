// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/detail/shared/delta_effects.hpp"
#include "../state/cancellations.hpp"
#include "../state/indexed_state.hpp"
#include "section_port.hpp"
#include "typed_part.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <type_traits>
#include <utility>

namespace joinery::gossip::detail {

/// Whether it is a text, or an or_map that leads to texts.
template <class S>
consteval bool holds_characters() {
    if constexpr (crdt::detail::holds_sequences<S>) {
        using element = std::remove_cvref_t<crdt::detail::leaf_view_of<S>>;
        return std::is_same_v<decltype(element::value), char32_t>;
    } else {
        return false;
    }
}

/// The section of the type S to which these fields of structs lead.
template <class State, class S, class... Field>
class typed_section final : public section_port {
public:
    typed_section(const indexed_state<State>& local, std::uint32_t id)
        : local_(local), value_(select<Field...>(local.state())), id_(id) {}

    std::uint32_t id() const override { return id_; }
    std::uint64_t entries() const override {
        std::uint64_t sum = 0;
        for (const std::uint32_t field : field_indexes<State>::template fields_in<S>(id_))
            sum += local_.index(field)->size();
        return sum;
    }
    bool is_divisible() const override { return crdt::detail::has_pieces<S>; }
    bool has_trees() const override { return crdt::detail::has_trees<S>(); }
    bool has_sequences() const override { return crdt::detail::holds_sequences<S>; }

    const crdt::causal_context* context() const override { return context_of(value_); }
    const crdt::causal_context* context_in(const sync_part& part) const override {
        return context_of(select<Field...>(typed_sync_part<State>::value_of(part)));
    }
    crdt::causal_context live_among(const crdt::causal_context& dots) const override {
        if constexpr (has_context) {
            crdt::causal_context seen = dots.intersection(value_.context());
            if (!crdt::removes(value_)) return seen;
            const S asked = crdt::detail::causal_access::make<S>({}, seen);
            return seen.difference(detail::cancellations_among(value_, asked).context());
        } else {
            return {};
        }
    }
    std::size_t weigh([[maybe_unused]] const crdt::causal_context& dots) const override {
        std::uint64_t bytes = 0;
        if constexpr (has_context && !detail::holds_characters<S>())
            crdt::detail::causal_access::live(value_).for_each_in(
                dots, [&](const crdt::dot&, const auto& v) { bytes += S::store::view_bytes(v); });
        return wire::as_size(std::min<std::uint64_t>(bytes, SIZE_MAX / 2));
    }
    std::optional<cursor> at_last_key() const override {
        if constexpr (!has_context && crdt::detail::has_pieces<S>)
            return cursor::at_last_key(value_);
        else
            return std::nullopt;
    }

    std::size_t copy_dots(const crdt::causal_context& dots, sync_part& into) const override {
        if constexpr (has_context)
            return put(value_.delta_since(value_.context().difference(dots)), into);
        else
            return 0;
    }
    std::size_t copy_next(cursor& at, std::size_t entries, sync_part& into) const override {
        if constexpr (has_context) {
            return 0;
        } else {
            S piece = crdt::detail::next_piece(value_, at, entries);
            if (crdt::removes(piece)) piece = crdt::difference(piece, detail::cancellations(piece));
            return put(std::move(piece), into);
        }
    }
    void clear_in(sync_part& part) const override { in(part) = S{}; }

private:
    static constexpr bool has_context = crdt::detail::causal_type<S>;

    template <class First = void, class... Rest>
    static auto& select(auto& value) {
        if constexpr (std::is_void_v<First>)
            return value;
        else
            return select<Rest...>(First::get(value));
    }
    static S& in(sync_part& part) {
        return select<Field...>(typed_sync_part<State>::value_of(part));
    }
    static const crdt::causal_context* context_of([[maybe_unused]] const S& value) {
        if constexpr (has_context)
            return &value.context();
        else
            return nullptr;
    }
    static std::size_t put(S&& piece, sync_part& into) {
        return wire::encoded_size(in(into) = std::move(piece));
    }

    const indexed_state<State>& local_;
    const S& value_;
    std::uint32_t id_;
};

/// Calls f(section) for each section in the value of the type S to which these fields lead.
template <class S, class... Field, class State>
void visit_sections(const indexed_state<State>& local, std::uint32_t id,
                    function_ref<void(const section_port&)> f) {
    if constexpr (wire::reflected<S>) {
        wire::for_each_field<S>([&]<class Next>(Next) {
            using value = typename Next::template type<S>;
            detail::visit_sections<value, Field..., Next>(local, field_below(id, Next::wire_id), f);
        });
    } else {
        f(typed_section<State, S, Field...>(local, id));
    }
}

} // namespace joinery::gossip::detail
