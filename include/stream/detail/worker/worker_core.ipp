// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "worker_core.hpp"
#include "worker_parts.hpp"

namespace joinery::stream::detail {

template <class Lazy>
void basic_worker_core<Lazy>::deleter::operator()(worker_parts<Lazy>* parts) const {
    delete parts;
}

template <class Lazy>
basic_worker_core<Lazy>::basic_worker_core(const gossip::identity& who,
                                           const worker_options& options, std::string version,
                                           job_name name)
    : parts_(new worker_parts<Lazy>(who, options, std::move(version), name)) {}

template <class Lazy>
basic_worker_core<Lazy>::basic_worker_core(const basic_worker_core& other,
                                           rows_port::copy_function copy)
    : parts_(other.parts_ ? new worker_parts<Lazy>(*other.parts_) : nullptr) {
    if (parts_ && parts_->live) parts_->live->detach(copy);
}

// A finite job.

template <class Lazy>
void basic_worker_core<Lazy>::make_finite() {
    parts_->finite.emplace(parts_->options);
}

template <class Lazy>
void basic_worker_core<Lazy>::own(finite_port& job, std::span<const std::uint32_t> partitions) {
    parts_->is_assigned = true;
    parts_->finite->set_owned(parts_->store, parts_->shared, parts_->events, job,
                              {partitions.begin(), partitions.end()});
    parts_->finite->requeue_starts();
}

template <class Lazy>
void basic_worker_core<Lazy>::tick(finite_port& job, time_point now) {
    parts_->tick(job, now);
}

template <class Lazy>
std::vector<partition_status> basic_worker_core<Lazy>::statuses(const finite_port& job) const {
    return parts_->statuses([&](const cluster_view& cluster, partition_status& made) {
        parts_->finite->fill_status(parts_->shared, job, cluster, parts_->savepoints, made);
    });
}

template <class Lazy>
void basic_worker_core<Lazy>::expect_input(std::uint32_t p, std::uint64_t generation) {
    parts_->finite->config().expect_input(p, generation);
}

template <class Lazy>
void basic_worker_core<Lazy>::expect_partitions(std::uint32_t count) {
    if (parts_->options.partitions == 0) parts_->options.partitions = count;
    parts_->savepoints.expect_partitions(parts_->options.partitions);
}

template <class Lazy>
std::optional<partition_start> basic_worker_core<Lazy>::poll_start() {
    return parts_->finite->poll_start();
}

template <class Lazy>
bool basic_worker_core<Lazy>::full(std::uint32_t p) const {
    return parts_->finite->full(parts_->store, parts_->shared, p);
}

template <class Lazy>
std::optional<partition_failure> basic_worker_core<Lazy>::collect(partition_update&& update) {
    return parts_->finite->collect(parts_->store, parts_->shared, parts_->events,
                                   std::move(update));
}

template <class Lazy>
void basic_worker_core<Lazy>::collect_by_hand() {
    parts_->finite->collect_by_hand();
}

template <class Lazy>
void basic_worker_core<Lazy>::poll_stable(const std::function<bool(const job_checkpoint&)>& take) {
    parts_->finite->poll_stable(parts_->store, parts_->shared, parts_->savepoints, take);
}

template <class Lazy>
void basic_worker_core<Lazy>::create_savepoint(const std::string& name) {
    parts_->savepoints.request(parts_->shared, name);
}

template <class Lazy>
std::vector<restore_point> basic_worker_core<Lazy>::stable_states() const {
    return parts_->finite->stable_states(parts_->store, parts_->shared, parts_->savepoints);
}

// A live job.

template <class Lazy>
void basic_worker_core<Lazy>::make_live(const gossip::identity& who, const job_port& job) {
    parts_->live.emplace(who, parts_->options, job.windows());
    parts_->shared.info().line = live_line(parts_->options.job_version);
}

template <class Lazy>
void basic_worker_core<Lazy>::own(const job_port&, std::span<const std::uint32_t> partitions) {
    parts_->is_assigned = true;
    parts_->live->set_owned(parts_->shared, {partitions.begin(), partitions.end()});
}

template <class Lazy>
void basic_worker_core<Lazy>::tick(const job_port& job, time_point now) {
    parts_->tick(job, now);
}

template <class Lazy>
std::vector<partition_status> basic_worker_core<Lazy>::statuses(const job_port&) const {
    return parts_->statuses([&](const cluster_view&, partition_status& made) {
        parts_->live->fill_status(parts_->shared, made);
    });
}

template <class Lazy>
bool basic_worker_core<Lazy>::feed(const job_port& job, source_port& from,
                                   std::uint32_t partitions) {
    if (std::exchange(parts_->options.partitions, partitions) != partitions)
        parts_->shared.mark_dirty();
    return parts_->live->feed(parts_->store, parts_->shared, parts_->events, job, from, partitions);
}

template <class Lazy>
std::shared_ptr<const step_head> basic_worker_core<Lazy>::poll_step(const job_port& job) {
    return parts_->live->poll_step(job);
}

template <class Lazy>
void basic_worker_core<Lazy>::sink_has(const job_port& job, sink_slot slot, const sink_key& key) {
    parts_->live->sink_has(parts_->store, parts_->shared, parts_->events, slot, key);
    parts_->live->assemble_windows(parts_->shared, parts_->events, parts_->peers, job);
}

template <class Lazy>
void basic_worker_core<Lazy>::sink_failed(sink_slot slot) {
    parts_->live->sink_failed(slot);
}

template <class Lazy>
void basic_worker_core<Lazy>::drain() {
    parts_->live->drain();
}

template <class Lazy>
bool basic_worker_core<Lazy>::is_drained() const {
    return parts_->live->is_drained();
}

template <class Lazy>
void basic_worker_core<Lazy>::quiesce() {
    parts_->live->quiesce();
}

template <class Lazy>
bool basic_worker_core<Lazy>::is_quiet() const {
    return parts_->live->is_quiet();
}

template <class Lazy>
void basic_worker_core<Lazy>::finish_when_caught_up() {
    parts_->live->finish_when_caught_up();
}

template <class Lazy>
void basic_worker_core<Lazy>::observe_wall(std::uint64_t ms) {
    parts_->live->observe_wall(ms);
}

// Any job.

template <class Lazy>
live_status basic_worker_core<Lazy>::status() const {
    return parts_->status();
}

template <class Lazy>
void basic_worker_core<Lazy>::note_wait(const job_wait& what) {
    parts_->waits.note(what.reason, what.partition, decltype(parts_->waits)::soon, what.text);
}

template <class Lazy>
std::vector<std::uint32_t> basic_worker_core<Lazy>::stopped() const {
    std::vector<std::uint32_t> all;
    for (const auto& [p, why] : parts_->stopped()) all.push_back(p);
    return all;
}

template <class Lazy>
std::optional<partition_failure> basic_worker_core<Lazy>::stopped(std::uint32_t p) const {
    const auto all = parts_->stopped();
    return all.contains(p) ? std::optional(all.at(p)) : std::nullopt;
}

template <class Lazy>
bool basic_worker_core<Lazy>::input_differs() const {
    return parts_->input_differs();
}

template <class Lazy>
bool basic_worker_core<Lazy>::finished() const {
    return parts_->is_finished();
}

template <class Lazy>
gossip::receipt basic_worker_core<Lazy>::receive(std::string_view from,
                                                 std::span<const std::byte> datagram,
                                                 time_point now) {
    return parts_->receive(from, datagram, now);
}

template <class Lazy>
gossip::time_point basic_worker_core<Lazy>::next_deadline() const {
    return parts_->next_deadline();
}

template <class Lazy>
std::optional<gossip::outgoing>
basic_worker_core<Lazy>::poll_outgoing(std::span<std::byte> buffer) {
    return parts_->poll_outgoing(buffer);
}

template <class Lazy>
std::optional<gossip::store_request> basic_worker_core<Lazy>::poll_store() {
    return parts_->store.poll_store(parts_->shared);
}

template <class Lazy>
void basic_worker_core<Lazy>::stored(std::uint64_t id) {
    parts_->store.stored(parts_->shared, parts_->events, id);
}

template <class Lazy>
void basic_worker_core<Lazy>::failed(std::uint64_t id) {
    parts_->store.failed(parts_->events, id);
}

template <class Lazy>
archive_queue* basic_worker_core<Lazy>::archive() const {
    return parts_->archive.get();
}

template <class Lazy>
std::vector<archive_request> basic_worker_core<Lazy>::poll_archive() {
    return parts_->store.archive().poll();
}

template <class Lazy>
void basic_worker_core<Lazy>::archive_answered(archive_request&& answer) {
    auto fetched =
        parts_->store.archive().on_response(parts_->shared, parts_->events, std::move(answer));
    if (fetched) parts_->store.add(parts_->shared, std::move(*fetched));
}

template <class Lazy>
std::optional<worker_event> basic_worker_core<Lazy>::poll_event() {
    if (auto from_gossip = parts_->shared.engine().poll_event())
        return worker_event{worker_event_kind::gossip, 0, {}, {}, std::move(*from_gossip)};
    return parts_->events.poll();
}

template <class Lazy>
void basic_worker_core<Lazy>::leave() {
    parts_->leave();
}

template <class Lazy>
gossip::announcement basic_worker_core<Lazy>::set_address(const std::string& address) {
    return parts_->shared.engine().set_address(address);
}

template <class Lazy>
crdt::replica_id basic_worker_core<Lazy>::self() const {
    return parts_->shared.self();
}

template <class Lazy>
std::vector<gossip::peer> basic_worker_core<Lazy>::members() const {
    return parts_->shared.engine().members();
}

template <class Lazy>
gossip::statistics basic_worker_core<Lazy>::statistics() const {
    return parts_->shared.engine().statistics();
}

template <class Lazy>
const progress& basic_worker_core<Lazy>::state() const {
    return parts_->shared.state();
}

template <class Lazy>
std::size_t basic_worker_core<Lazy>::bytes_held() const {
    return parts_->store.index().bytes() + (parts_->live ? parts_->live->bytes() : 0);
}

} // namespace joinery::stream::detail
