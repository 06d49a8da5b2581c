// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/detail/shared/estate.hpp"
#include "../presence/presence_fields.hpp"
#include "../state/typed_state.hpp"
#include "expiry_numbers.hpp"
#include "numbered.hpp"
#include "replica_image.hpp"
#include "replica_port.hpp"
#include "stored_state.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The state of a replica: all that needs its type.
///
/// State      that of an engine; the stored fields that this program does not know; the
///            updates that a lone_start withholds; which expiring fields its numbers have.
template <class State>
class replica_state final : public typed_state<numbered<State>, replica_port> {
    using content = numbered<State>;
    using estate_sums = replica_port::estate_sums;

public:
    explicit replica_state(const config& settings)
        : replica_state::typed_state(wire::keyed_hasher(settings.secret), settings.limits) {}

    void withhold(const content& delta) { crdt::merge(withheld_, delta); }
    /// `bytes` is its encoded size. Its item gets the numbers that it needs when it is closed.
    void spread_update(content& delta, std::size_t bytes) {
        if (delta.numbers.size() != 0) bytes -= (std::min)(bytes, shared_bytes);
        if (delta.numbers.size() == 1) delta.numbers = {}; // a second may be of an expiring field
        this->unsent_.add(this->local, delta, bytes);
    }
    /// The size of an irreducible part above `most` bytes; 0 if there is none.
    std::size_t oversized_part(const content& delta, std::size_t most) const {
        std::size_t found = 0;
        const content after{State{}, crdt::join(numbers(), delta.numbers)};
        this->local.split(delta, most / 2, [&](content& part) {
            const std::size_t bytes = after.encode_completed(part).size();
            if (bytes > most) found = bytes;
        });
        return found;
    }
    /// The open update carries what it changes about expiry, so that no crash separates the two.
    void add_expiry_numbers(content& delta, const engine_core& engine) {
        this->expiry.note_stamps(this->local.state().state, engine);
        this->expiry.note_update(delta.state);
        delta.numbers.merge(expiring_.missing(numbers(), this->expiry.running_fields()));
    }
    /// Calls add(version_vector) if a field has started or stopped outside of an update.
    template <class Add>
    void store_expiry_numbers(Add add) {
        auto running = this->expiry.running_fields();
        if (auto more = expiring_.missing(numbers(), running); more.size() != 0)
            add(std::move(more));
        expiring_.note(std::move(running));
    }

    estate_sums sum_estate(crdt::replica_id id) const override {
        return sums_of(crdt::estate(this->local.state(), id));
    }
    std::size_t encoded_bytes() const override { return wire::encoded_size(this->local.state()); }
    std::vector<std::byte> encode_estate(crdt::replica_id id,
                                         const estate_sums* known) const override {
        content whole = crdt::estate(this->local.state(), id);
        if (known == nullptr) return this->local.encode(whole);
        const estate_sums own = sums_of(whole);
        std::vector<crdt::entry_id> ids;
        this->local.for_each_entry(whole, [&](crdt::entry_id entry, const wire::digest&) {
            if (own[group_of(entry)] != (*known)[group_of(entry)]) ids.push_back(entry);
        });
        content part = crdt::fragment(whole, crdt::id_set(std::move(ids)), this->local.path());
        if (own.back() != known->back()) crdt::merge(part, detail::cancellations(whole));
        return this->local.encode(part);
    }
    std::vector<std::byte> guard_of(bytes_view estate) const override {
        content part;
        if (!this->decode(estate, part))
            part = {};
        else if (crdt::is_bottom(detail::cancellations(part)))
            return {};
        return wire::encode_nested(
            crdt::difference(detail::live_dots(this->local.state()), crdt::context(part)));
    }

    stored_port& stored() override { return stored_; }
    void start(engine_core& engine, std::uint64_t seed) override {
        this->begin_feed(engine, seed);
        this->local.received.keeps = true;
        const auto& running = expiring_.begin(stored_.content.numbers, this->expiry.all_fields());
        this->begin_with(engine, std::exchange(stored_.content, {}), running);
    }
    void rename_withheld(crdt::replica_id from, crdt::replica_id to) override {
        content all = std::exchange(stored_.content, {});
        withheld_ = crdt::renamed(withheld_, all, from, to);
        crdt::merge(all, withheld_);
        this->local.assign(std::move(all));
    }
    void spread_withheld() override { // with its numbers, which have the run's mark
        if (crdt::is_bottom(withheld_)) return;
        this->unsent_.add_joined(this->local, withheld_);
        withheld_ = {};
    }

    bool has_presence_field() const override { return has_presence<State>(); }

    const crdt::version_vector& numbers() const override { return this->local.state().numbers; }
    void merge_numbers(crdt::version_vector more) override {
        crdt::report found;
        this->local.merge(content{State{}, std::move(more)}, found);
    }

    bool has_received() const override { return !this->local.received.empty(); }
    bool take_received(state_port::pieces each) override {
        intake<content>& received = this->local.received;
        const bool is_complete = received.is_complete();
        if (is_complete) received.for_each(each);
        received.clear();
        return is_complete;
    }
    std::vector<std::byte> snapshot(snapshot_head head, bool with_state) const override {
        const replica_image<State> image{
            std::move(head), with_state ? this->local.state() : content{}, stored_.kept};
        return image.encoded();
    }
    std::vector<std::byte> next_piece(crdt::detail::piece_cursor& at,
                                      std::size_t entries) const override {
        return wire::encode_nested(crdt::detail::next_piece(this->local.state(), at, entries));
    }

private:
    /// What the updates of an item have in common: a number, and the id of a field.
    static constexpr std::size_t shared_bytes = 22;

    static std::size_t group_of(crdt::entry_id id) {
        return wire::as_size(id % (std::tuple_size_v<estate_sums> - 1));
    }
    estate_sums sums_of(const content& estate) const {
        estate_sums sums{};
        this->local.for_each_entry(estate, [&](crdt::entry_id id, const wire::digest& version) {
            sums[group_of(id)] += wire::mix(wire::mix(id, version.lo), version.hi);
        });
        sums.back() = wire::content_hash64(wire::encode_nested(detail::cancellations(estate)));
        return sums;
    }

    stored_state<State> stored_;
    content withheld_{};
    expiry_numbers expiring_;
};

} // namespace joinery::gossip::detail
