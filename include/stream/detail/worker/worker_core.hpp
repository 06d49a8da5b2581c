// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/cloned.hpp"
#include "../../../gossip/event.hpp"
#include "../../../gossip/identity.hpp"
#include "../../../gossip/statistics.hpp"
#include "../../../gossip/storage.hpp"
#include "../../archive_request.hpp"
#include "../../live_status.hpp"
#include "../../progress.hpp"
#include "../../worker_event.hpp"
#include "../../worker_options.hpp"
#include "../finite/finite_port.hpp"
#include "../live/job_port.hpp"
#include "../live/source_port.hpp"
#include "../shared/partition_status.hpp"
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

/// A worker without the types of its job. The port comes with each call, so both can be copied.
/// Calls without a comment are those of stream::worker.
class worker_core {
public:
    using time_point = gossip::time_point;

    template <class = void>
    static std::unique_ptr<worker_core> make(const gossip::identity& who,
                                             const worker_options& options, std::string version,
                                             job_name name);
    template <class = void>
    std::unique_ptr<worker_core> clone(rows_port::copy_function copy) const;
    virtual ~worker_core() = default;

    // A finite job. The first call is make_finite.

    virtual void make_finite() = 0;
    virtual void own(finite_port& job, std::span<const std::uint32_t> partitions) = 0;
    virtual void tick(finite_port& job, time_point now) = 0;
    virtual std::vector<partition_status> statuses(const finite_port& job) const = 0;
    virtual void expect_input(std::uint32_t p, std::uint64_t generation) = 0;
    virtual void expect_partitions(std::uint32_t count) = 0;
    virtual std::optional<partition_start> poll_start() = 0;
    virtual bool full(std::uint32_t p) const = 0;
    /// Returns the failure that must stop the partition, if any.
    virtual std::optional<partition_failure> collect(partition_update&& update) = 0;
    virtual void collect_by_hand() = 0;
    /// Offers each partition's new stable checkpoints in order, until `take` returns false.
    virtual void poll_stable(const std::function<bool(const job_checkpoint&)>& take) = 0;
    virtual void create_savepoint(const std::string& name) = 0;
    /// The newest stable local state of each partition.
    virtual std::vector<restore_point> stable_states() const = 0;

    // A live job. The first call is make_live.

    virtual void make_live(const gossip::identity& who, const job_port& job) = 0;
    virtual void own(const job_port&, std::span<const std::uint32_t> partitions) = 0;
    virtual void tick(const job_port& job, time_point now) = 0;
    virtual std::vector<partition_status> statuses(const job_port&) const = 0;
    virtual bool feed(const job_port& job, source_port& from, std::uint32_t partitions) = 0;
    /// Null, or a step that job.make_step() has made.
    virtual std::shared_ptr<const step_head> poll_step(const job_port& job) = 0;
    virtual void sink_has(const job_port& job, sink_slot slot, const sink_key& key) = 0;
    virtual void sink_failed(sink_slot slot) = 0;
    virtual void drain() = 0;
    virtual bool is_drained() const = 0;
    virtual void quiesce() = 0;
    virtual bool is_quiet() const = 0;
    virtual void finish_when_caught_up() = 0;
    virtual void observe_wall(std::uint64_t ms) = 0;

    // Any job.

    virtual live_status status() const = 0;
    virtual void note_wait(const job_wait& what) = 0;
    virtual std::vector<std::uint32_t> stopped() const = 0;
    virtual std::optional<partition_failure> stopped(std::uint32_t p) const = 0;
    virtual bool input_differs() const = 0;
    virtual bool finished() const = 0;
    virtual gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                                    time_point now) = 0;
    virtual gossip::time_point next_deadline() const = 0;
    virtual std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) = 0;
    virtual std::optional<gossip::store_request> poll_store() = 0;
    virtual void stored(std::uint64_t id) = 0;
    virtual void failed(std::uint64_t id) = 0;
    virtual archive_queue* archive() const = 0;
    virtual std::vector<archive_request> poll_archive() = 0;
    virtual void archive_answered(archive_request&& answer) = 0;
    virtual std::optional<worker_event> poll_event() = 0;
    virtual void leave() = 0;
    virtual gossip::announcement set_address(const std::string& address) = 0;
    virtual crdt::replica_id self() const = 0;
    virtual std::vector<gossip::peer> members() const = 0;
    virtual gossip::statistics statistics() const = 0;
    virtual const progress& state() const = 0;
    virtual std::size_t bytes_held() const = 0;

protected:
    worker_core() = default;
    worker_core(const worker_core&) = default;
};

/// Owns a core. Only a copy compiles Job::copy_rows, so other jobs need no copyable rows.
template <class Job>
struct copyable_core : containers::cloned<worker_core> {
    using cloned::cloned;

    copyable_core(const copyable_core& other)
        : cloned(other ? other->clone(&Job::copy_rows) : nullptr) {}
    copyable_core(copyable_core&&) noexcept = default;
    copyable_core& operator=(const copyable_core& other) { return *this = copyable_core(other); }
    copyable_core& operator=(copyable_core&&) noexcept = default;
    ~copyable_core() = default;
};

} // namespace joinery::stream::detail

#ifndef JOINERY_COMPILED
#include "worker_core.ipp"
#endif
