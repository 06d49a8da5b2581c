// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../state/cancellations.hpp"
#include "../state/delta_reader.hpp"
#include "../state/indexed_state.hpp"
#include "port.hpp"
#include "typed_part.hpp"
#include "typed_section.hpp"
#include "written_fields.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// A visitor of entries that tells whether a merge is going to give each of them just that version,
/// or to leave it small.
struct forecast_check {
    const merge_forecast& foreseen;
    std::size_t small_entry; ///< bytes
    crdt::detail::key_trail keys;
    bool has_all = true;

    crdt::detail::key_trail* trail() { return &keys; }
    void operator()(crdt::entry_id id, const wire::digest& version) {
        const auto gives_it = [&](const merge_forecast::change& each) {
            return each.id == id && (each.now == version || each.most_bytes <= small_entry);
        };
        has_all =
            has_all && std::any_of(foreseen.changes.begin(), foreseen.changes.end(), gives_it);
    }
};

struct accept_all {
    bool operator()(const auto&) const { return true; }
};

template <class Accept>
inline constexpr bool accepts_all = std::is_same_v<std::remove_cvref_t<Accept>, accept_all>;

/// A user's accept function as a sync_accept.
template <class State, class Accept>
auto untyped(Accept& accept) {
    return [&accept](const sync_part& news) -> bool {
        return accept(typed_sync_part<State>::value_of(news));
    };
}

/// The state of a document: all that needs its type.
template <class State>
class typed_sync_port final : public sync_port {
public:
    typed_sync_port(State stored, const sync_options& options)
        : typed_sync_port(wire::keyed_hasher(bytes_of(options.hash_key)), options) {
        local.can_repair(); // keeps the index from being suspended
        local.assign(std::move(stored));
        if (uses_server_ids()) known_servers.adopted = options.server_id;
    }

    indexed_state<State> local;
    server_ids known_servers;

    State update(crdt::replica_id self, function_ref<State(State&)> f, std::exception_ptr& thrown) {
        const auto nothing_more = [](State&, State&) {};
        return local.update(self, false, f, nothing_more, thrown).delta;
    }

    /// True if the state grew.
    bool merge(const State& other) {
        crdt::report found;
        return counted(local.merge(other, found).grew);
    }
    /// Precondition: the state is bottom. Some types merge much more slowly than they move.
    void start_with(State first) {
        local.assign(std::move(first));
        counted(true);
    }

    static sync_identity identity_under(std::uint32_t hash_key) {
        sync_identity result{.hash_key = hash_key};
        if constexpr (wire::named_schema<State>) result.name = name_hash(State::schema_name);
        if constexpr (requires { State::accepted_schema_name; })
            result.accepted_name = name_hash(State::accepted_schema_name);
        return result;
    }

    const sync_options& options() const override { return options_; }
    sync_identity identity() const override { return identity_under(hash_key_); }
    const server_ids& servers() const override { return known_servers; }
    wire::digest fingerprint() const override { return local.root() + local.context_digest(); }
    const std::vector<std::uint32_t>& fields() const override { return local.fields(); }
    const merkle::keyed_index* index(std::uint32_t field) const override {
        return local.index(field);
    }

    void for_each_section(function_ref<void(const section_port&)> f) const override {
        detail::visit_sections<State>(local, 0, f);
    }

    bool has_trees() const override { return crdt::detail::has_trees<State>(); }
    std::uint64_t merges() const override { return merges_; }
    std::unique_ptr<sync_port> port_of(part value) const override {
        return std::unique_ptr<sync_port>(
            new typed_sync_port(std::move(typed::value_of(*value)), options_));
    }

    part bottom() const override { return typed::make_bottom(local.path()); }
    part context() const override { return wrap(crdt::context(local.state())); }
    part context_of(std::uint32_t field) const override { return wrap(local.context_of(field)); }
    part entries(id_span ids, std::size_t& steps) const override {
        const auto located = local.locate(ids);
        part found = wrap(crdt::fragment(local.state(), located.ids(), local.path()));
        steps += located.looks();
        return found;
    }
    part held(id_span ids) const override {
        return wrap(crdt::held(local.state(), local.locate(ids).ids(), local.path()));
    }
    part cancelled_among(const sync_part& dots) const override {
        if (dots.is_bottom()) return bottom();
        return wrap(detail::cancellations_among(local.state(), typed::value_of(dots)));
    }
    bool keeps_entries_small(sync_part& delta, std::size_t small_entry) const override {
        merge_forecast foreseen = local.foresee(typed::value_of(delta));
        std::uint32_t nesting = 0;
        forecast_check check{foreseen, small_entry, {.nesting = &nesting}};
        crdt::for_each_entry(typed::value_of(delta), check, local.path());
        if (!check.has_all || nesting > options_.max_nesting) return false;
        static_cast<typed&>(delta).foreseen = std::move(foreseen);
        return true;
    }
    bool has_just(const sync_part& delta, id_span ids) const override {
        const crdt::id_set wanted({ids.begin(), ids.end()});
        return local.count_equal(typed::value_of(delta), wanted) == wanted.size();
    }
    std::vector<crdt::entry_id> changed_by(const sync_part& delta) const override {
        if (detail::is_unwritten(local.state())) return delta.ids();
        std::vector<crdt::entry_id> ids;
        for (const auto& each : local.foresee(typed::value_of(delta)).changes)
            ids.push_back(each.id);
        return ids;
    }
    part news_in(const sync_part& delta) const override {
        return typed::difference(typed::value_of(delta), local.state(), local.path());
    }
    void keep_news(sync_part& delta) const override {
        detail::drop_known(typed::value_of(delta), local.state());
    }
    void merge(part delta) override {
        crdt::report found;
        State& spent = typed::value_of(*delta);
        const auto& foreseen = static_cast<const typed&>(*delta).foreseen;
        counted(local.merge(spent, found, {}, &spent, foreseen ? &*foreseen : nullptr).grew);
    }

private:
    using typed = typed_sync_part<State>;

    typed_sync_port(const wire::keyed_hasher& hasher, sync_options options)
        : local(hasher),
          options_(std::move(options)),
          hash_key_(static_cast<std::uint32_t>(hasher.id())) {}

    // The ids of a struct's fields cover their types. For any other state, its name has to.
    static std::uint32_t name_hash(std::string_view name) {
        return name == "struct" ? 0 : wire::detail::kind_named<State>(name);
    }

    bool counted(bool grew) {
        merges_ += grew ? 1 : 0;
        return grew;
    }
    part wrap(State&& value) const { return typed::make(std::move(value), local.path()); }

    decoded read(bytes_view bytes, const wire::limits& limits) const override {
        using result = typename delta_reader<State>::outcome;
        part known = bottom();
        std::uint64_t skipped = 0;
        delta_reader<State> reader;
        reader.charges_shared_keys = true;
        const auto no_report = [](const std::string&) {};
        const result outcome =
            reader.read(bytes, limits, typed::value_of(*known), skipped, no_report);
        if (reader.has_exceeded_limits()) return {bottom(), sync_outcome::entry_too_large};
        if (outcome == result::malformed) return {bottom(), sync_outcome::malformed};
        if (outcome == result::in_part) return {std::move(known), sync_outcome::unknown_values};
        return {std::move(known), skipped == 0 ? sync_outcome::ok : sync_outcome::unknown_fields};
    }

    sync_options options_;
    std::uint32_t hash_key_;
    std::uint64_t merges_ = 0;
};

} // namespace joinery::gossip::detail
