// SPDX-License-Identifier: Apache-2.0
#pragma once

// The interfaces through which the tool uses the program's types.

#include "../../../../containers/function_ref.hpp"
#include "../../../../gossip/config.hpp"
#include "../../../../gossip/identity.hpp"
#include "../../../../shards/census.hpp"
#include "../../../../shards/options.hpp"
#include "../../../../shards/results.hpp"
#include "../../../../shards/status.hpp"
#include "../../../../storage/records.hpp"
#include "../../runtime/component/component_port.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::extras::detail::shards_tool {

using census_result = shards::scatter_result<shards::census::answer>;
using json_result = shards::read_result<std::string>;

/// A shards::node of any type.
class node_port {
public:
    virtual ~node_port() = default;

    virtual component_port& component() = 0;
    virtual shards::status status() = 0;
    virtual shards::shard_status status(std::uint32_t shard) = 0;
    virtual std::vector<gossip::peer> members() = 0;
    virtual gossip::statistics statistics() = 0;
    virtual std::uint32_t shard_of(const std::string& space) = 0;

    virtual void drain(const std::string& member) = 0;
    virtual void cancel_drain(const std::string& member) = 0;
    virtual void remove(const std::string& member) = 0;
    virtual bool table_is_shared() = 0;

    virtual void take_census(const shards::read_options& how,
                             std::function<void(census_result)> done) = 0;
    /// The result has a value, a reason and a grade.
    virtual void read(const std::string& space, const shards::read_options& how,
                      std::function<void(json_result)> done) = 0;
    virtual void accept_loss(std::uint32_t shard,
                             std::function<void(shards::write_result)> done) = 0;
};

/// A shards::stored_member of any type.
class member_port {
public:
    /// Gets a space's name and its state, which is null for a tombstone.
    using space_visitor = containers::function_ref<void(std::string_view, const void*)>;

    virtual ~member_port() = default;

    virtual std::string name() = 0;
    virtual std::uint32_t shards() = 0;
    virtual std::uint32_t replicas() = 0;
    virtual bool has_copysets() = 0;
    virtual std::string damage() = 0;
    virtual bool is_torn() = 0;
    virtual bool owns(std::uint32_t shard) = 0;
    virtual bool is_complete(std::uint32_t shard) = 0;
    virtual void for_each_space(std::uint32_t shard, space_visitor f) = 0;
    /// Precondition: for_each_space has given this state.
    virtual std::string json_of(const void* state) = 0;
    /// Precondition: the other has the same type.
    virtual void merge(const member_port& other) = 0;
    virtual std::vector<storage::stored_record> backup() = 0;
};

using node_factory = std::unique_ptr<node_port> (*)(const gossip::identity&, const shards::options&,
                                                    const gossip::config&);
using member_factory = std::unique_ptr<member_port> (*)(const std::vector<storage::stored_record>&);

} // namespace joinery::extras::detail::shards_tool
