// SPDX-License-Identifier: Apache-2.0
#pragma once

// All of the tool that depends on the program's types.

#include "../../../../crdt/json.hpp"
#include "../../../../shards/stored_member.hpp"
#include "../../runtime/component/component_ref.hpp"
#include "ports.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail::shards_tool {

template <class Node>
class typed_node final : public node_port {
public:
    static std::unique_ptr<node_port> make(const gossip::identity& who,
                                           const shards::options& chosen,
                                           const gossip::config& settings) {
        return std::unique_ptr<node_port>(new typed_node(who, chosen, settings));
    }

    component_port& component() override { return port_; }
    shards::status status() override { return node_.status(); }
    shards::shard_status status(std::uint32_t shard) override { return node_.status(shard); }
    std::vector<gossip::peer> members() override { return node_.members(); }
    gossip::statistics statistics() override { return node_.statistics(); }
    std::uint32_t shard_of(const std::string& space) override { return node_.shard_of(space); }

    void drain(const std::string& member) override { node_.drain(member); }
    void cancel_drain(const std::string& member) override { node_.cancel_drain(member); }
    void remove(const std::string& member) override { node_.remove(member); }
    bool table_is_shared() override { return node_.table_is_shared(); }

    void take_census(const shards::read_options& how,
                     std::function<void(census_result)> done) override {
        node_.scatter(shards::census{}, how, std::move(done));
    }
    void read(const std::string& space, const shards::read_options& how,
              std::function<void(json_result)> done) override {
        node_.read(space, how, [kept = std::move(done)](const auto& found) {
            json_result shown;
            if (found.value) shown.value = crdt::to_json(*found.value);
            shown.reason = found.reason;
            shown.grade = found.grade;
            kept(std::move(shown));
        });
    }
    void accept_loss(std::uint32_t shard, std::function<void(shards::write_result)> done) override {
        node_.accept_loss(shard, std::move(done));
    }

private:
    typed_node(const gossip::identity& who, const shards::options& chosen,
               const gossip::config& settings)
        : node_(who, chosen, settings) {}

    Node node_;
    component_ref<Node> port_{node_};
};

template <class State>
class typed_member final : public member_port {
public:
    static std::unique_ptr<member_port> make(const std::vector<storage::stored_record>& all) {
        return std::unique_ptr<member_port>(new typed_member(all));
    }

    std::string name() override { return member_.name(); }
    std::uint32_t shards() override { return member_.shards(); }
    std::uint32_t replicas() override { return member_.replicas(); }
    bool has_copysets() override { return member_.has_copysets(); }
    std::string damage() override { return member_.damage(); }
    bool is_torn() override { return member_.is_torn(); }
    bool owns(std::uint32_t shard) override { return member_.owns(shard); }
    bool is_complete(std::uint32_t shard) override { return member_.is_complete(shard); }
    void for_each_space(std::uint32_t shard, space_visitor f) override {
        member_.for_each_space(shard, f);
    }
    std::string json_of(const void* state) override {
        return crdt::to_json(*static_cast<const State*>(state));
    }
    void merge(const member_port& other) override {
        member_.merge(static_cast<const typed_member&>(other).member_);
    }
    std::vector<storage::stored_record> backup() override { return member_.backup(); }

private:
    explicit typed_member(const std::vector<storage::stored_record>& all) : member_(all) {}

    shards::stored_member<State> member_;
};

} // namespace joinery::extras::detail::shards_tool
