// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "component_port.hpp"

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

/// A component that a host runs in one thread while others use it: each call holds a mutex.
class locked_component : public component_port {
public:
    optional_calls calls() override { return hold()->calls(); }
    gossip::receipt receive(const std::string& from, std::span<const std::byte> datagram,
                            gossip::time_point now) override {
        return hold()->receive(from, datagram, now);
    }
    void observe_wall(std::uint64_t ms) override { hold()->observe_wall(ms); }
    void tick(gossip::time_point now) override { hold()->tick(now); }
    gossip::time_point next_deadline() override { return hold()->next_deadline(); }
    std::optional<gossip::outgoing> poll_outgoing(datagram_buffer& buffer) override {
        return hold()->poll_outgoing(buffer);
    }
    std::optional<stream::worker_event> poll_event() override { return hold()->poll_event(); }
    std::optional<std::string> poll_failure() override { return hold()->poll_failure(); }
    std::optional<gossip::store_request> poll_store() override { return hold()->poll_store(); }
    void stored(std::uint64_t id, std::uint64_t born) override { hold()->stored(id, born); }
    void failed(std::uint64_t id) override { hold()->failed(id); }
    void set_record_reader(const record_reader& read) override { hold()->set_record_reader(read); }
    /// The component was made after the program read its options, perhaps with an address of its
    /// own.
    bool caught_up() override { return hold()->caught_up(); }
    std::vector<stream::job_wait> waits() override { return hold()->waits(); }
    component_status status(status_format format, std::string_view name) override {
        return hold()->status(format, name);
    }
    gossip::statistics statistics() override { return hold()->statistics(); }
    std::vector<std::string> absent_voters() override { return hold()->absent_voters(); }
    bool remove_voter(const std::string& name) override { return hold()->remove_voter(name); }
    void drain() override { hold()->drain(); }
    bool is_drained() override { return hold()->is_drained(); }
    void quiesce() override { hold()->quiesce(); }
    bool is_quiet() override { return hold()->is_quiet(); }
    bool has_live_peer() override { return hold()->has_live_peer(); }
    successors find_successors() override { return hold()->find_successors(); }
    void begin_hand_over(gossip::duration within) override { hold()->begin_hand_over(within); }
    void leave() override { hold()->leave(); }

protected:
    /// The component, for as long as this holds its mutex.
    struct access {
        std::unique_lock<std::mutex> held;
        component_port& component;
        component_port* operator->() const { return &component; }
    };
    virtual access hold() = 0;
};

} // namespace joinery::extras::detail
