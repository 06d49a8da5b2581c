// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/linkage.hpp"
#include "../../storage/records.hpp"
#include "schema.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::shards::detail {

/// A stored_member without the type of its state.
class stored_core : public interface_base {
public:
    using records = std::vector<storage::stored_record>;

    JOINERY_DECL static bool is_record(std::string_view name);
    template <class = void> // so that only a program that reads a member's records compiles it
    static std::unique_ptr<stored_core> make(const records& all, std::uint32_t state_type,
                                             std::unique_ptr<const schema> types);

    virtual const std::string& name() const = 0;
    virtual const detail::layout& layout() const = 0;
    virtual std::string damage() const = 0;
    virtual bool is_torn() const = 0;
    virtual bool owns(shard_id shard) const = 0;
    virtual bool is_complete(shard_id shard) const = 0;
    virtual void for_each_space(shard_id shard, space_visitor f) const = 0;
    virtual void merge(const stored_core& other) = 0;
    virtual records backup() = 0;
};

} // namespace joinery::shards::detail

#ifndef JOINERY_COMPILED
#include "stored_core.ipp"
#endif
