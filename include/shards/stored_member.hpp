// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "census.hpp"
#include "detail/stored_core.hpp"
#include "detail/typed.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::shards {

/// Whether a record of this name is a node's.
inline bool is_member_record(std::string_view name) { return detail::stored_core::is_record(name); }

/// What a node would find in its records, read without starting one.
///
/// Cost  that of a start: all copies are in memory.
template <class State>
class stored_member {
public:
    using records = std::vector<storage::stored_record>;

    /// Throws std::runtime_error without a log, and wire::decode_error for another State.
    explicit stored_member(const records& all)
        : core_(
              detail::stored_core::make(all, wire::type_id<State>(),
                                        std::make_unique<detail::typed_schema<State, census>>())) {}

    const std::string& name() const { return core_->name(); }
    std::uint32_t shards() const { return core_->layout().shards; }
    std::uint32_t replicas() const { return core_->layout().replicas; }
    bool has_copysets() const { return core_->layout().has_copysets; }
    /// Why data may be missing; empty if nothing is damaged.
    std::string damage() const { return core_->damage(); }
    /// Whether a segment of the log ends in an incomplete write, as after a crash.
    bool is_torn() const { return core_->is_torn(); }
    /// Whether its table of members makes it an owner.
    bool owns(std::uint32_t shard) const { return core_->owns(shard); }
    bool is_complete(std::uint32_t shard) const { return core_->is_complete(shard); }
    /// As node::for_each_space.
    template <class F>
    void for_each_space(std::uint32_t shard, F f) const {
        core_->for_each_space(shard, detail::typed_visitor<State>(f));
    }

    /// Adds the other's copies, and takes its table if only that has the founding. Throws
    /// std::runtime_error if it is of another cluster.
    void merge(const stored_member& other) { core_->merge(*other.core_); }
    /// Records from which a node of any name starts with these copies and this table. They have no
    /// ids to write under, since the original may have written on.
    records backup() { return core_->backup(); }

private:
    std::unique_ptr<detail::stored_core> core_;
};

} // namespace joinery::shards
