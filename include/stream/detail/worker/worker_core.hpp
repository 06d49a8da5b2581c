// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/event.hpp"
#include "../../../gossip/identity.hpp"
#include "../../../gossip/statistics.hpp"
#include "../../../gossip/storage.hpp"
#include "../../archive_request.hpp"
#include "../../live_status.hpp"
#include "../../partition_status.hpp"
#include "../../progress.hpp"
#include "../../worker_event.hpp"
#include "../../worker_options.hpp"
#include "../finite/finite_port.hpp"
#include "../live/job_port.hpp"
#include "../live/source_port.hpp"
#include "job_name.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::stream::detail {

template <class Lazy>
class worker_parts;

/// All of a worker that does not depend on the job's types; stream::worker describes the functions.
/// It keeps no reference to a port, so a worker can be moved and copied.
template <class Lazy = void> // so that a header-only program compiles only what it calls
class basic_worker_core {
public:
    using time_point = gossip::time_point;

    basic_worker_core(const gossip::identity& who, const worker_options& options,
                      std::string version, job_name name);
    basic_worker_core(const basic_worker_core& other, rows_port::copy_function copy);

    // A finite job. The first call is make_finite.

    void make_finite();
    void own(finite_port& job, std::span<const std::uint32_t> partitions);
    void tick(finite_port& job, time_point now);
    std::vector<partition_status> statuses(const finite_port& job) const;
    void expect_input(std::uint32_t p, std::uint64_t generation);
    void expect_partitions(std::uint32_t count);
    std::optional<partition_start> poll_start();
    bool full(std::uint32_t p) const;
    /// Returns the failure that must stop the partition, if any.
    std::optional<partition_failure> collect(partition_update&& update);
    void collect_by_hand();
    /// Offers each partition's new stable checkpoints in order, until `take` returns false.
    void poll_stable(const std::function<bool(const job_checkpoint&)>& take);
    void create_savepoint(const std::string& name);
    /// The newest stable local state of each partition.
    std::vector<restore_point> stable_states() const;

    // A live job. The first call is make_live.

    void make_live(const gossip::identity& who, const job_port& job);
    void own(const job_port&, std::span<const std::uint32_t> partitions);
    void tick(const job_port& job, time_point now);
    std::vector<partition_status> statuses(const job_port&) const;
    bool feed(const job_port& job, source_port& from, std::uint32_t partitions);
    /// Null, or a step that job.make_step() has made.
    std::shared_ptr<const step_head> poll_step(const job_port& job);
    void sink_has(const job_port& job, sink_slot slot, const sink_key& key);
    void sink_failed(sink_slot slot);
    void drain();
    bool is_drained() const;
    void quiesce();
    bool is_quiet() const;
    void finish_when_caught_up();
    void observe_wall(std::uint64_t ms);

    // Any job.

    live_status status() const;
    void note_wait(const job_wait& what);
    std::vector<std::uint32_t> stopped() const;
    std::optional<partition_failure> stopped(std::uint32_t p) const;
    bool input_differs() const;
    bool finished() const;
    gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                            time_point now);
    gossip::time_point next_deadline() const;
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer);
    std::optional<gossip::store_request> poll_store();
    void stored(std::uint64_t id);
    void failed(std::uint64_t id);
    archive_queue* archive() const;
    std::vector<archive_request> poll_archive();
    void archive_answered(archive_request&& answer);
    std::optional<worker_event> poll_event();
    void leave();
    gossip::announcement set_address(const std::string& address);
    crdt::replica_id self() const;
    std::vector<gossip::peer> members() const;
    gossip::statistics statistics() const;
    const progress& state() const;
    std::size_t bytes_held() const;

private:
    struct deleter {
        void operator()(worker_parts<Lazy>* parts) const;
    };

    std::unique_ptr<worker_parts<Lazy>, deleter> parts_;
};
using worker_core = basic_worker_core<>;

/// A core whose copy constructor deep-copies the rows of a typed_job.
template <class Job>
struct copyable_core : worker_core {
    using worker_core::worker_core;

    copyable_core(const copyable_core& other) : worker_core(other, &Job::copy_rows) {}
    copyable_core(copyable_core&&) noexcept = default;
    copyable_core& operator=(const copyable_core& other) { return *this = copyable_core(other); }
    copyable_core& operator=(copyable_core&&) noexcept = default;
    ~copyable_core() = default;
};

} // namespace joinery::stream::detail

#ifndef JOINERY_COMPILED
#include "worker_core.ipp"
#endif
