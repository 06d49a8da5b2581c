// SPDX-License-Identifier: Apache-2.0
// The structs of results and status bind with as many names as in release 0.3. These numbers never
// change: a struct that gains a field uses containers/bindings.hpp. The test is that this compiles.
#include <coordination.hpp>
#include <crdt/event_log.hpp>
#include <crdt/list.hpp>
#include <crdt/text.hpp>
#include <extras/cache.hpp>
#include <extras/http_server.hpp>
#include <extras/log_record.hpp>
#include <extras/observed.hpp>
#include <extras/s3/s3_options.hpp>
#include <extras/sodium/audit_log.hpp>
#include <extras/trace_scope.hpp>
#include <gossip/channels.hpp>
#include <gossip/prometheus.hpp>
#include <gossip/seal.hpp>
#include <joinery.hpp>
#include <shards.hpp>
#include <storage.hpp>
#include <storage/sync.hpp>
#include <storage/work_queue.hpp>
#include <stream/checkpointer.hpp>
#include <stream/collector.hpp>
#include <stream/fields/count.hpp>
#include <stream/worker.hpp>
#include <testing.hpp>
#if __has_include(<curl/curl.h>)
#include <extras/curl/tracer.hpp>
#endif

#include <boost/hana/adapt_struct.hpp>
#include <boost/preprocessor/repetition/enum_params.hpp>

#include <string>

// Two more things that programs of 0.3 do: they adapt such a struct with its fields of then, and
// take the address of a member function.
BOOST_HANA_ADAPT_STRUCT(joinery::stream::bookmark, file, end);

namespace bindings_test {

#define BINDS(type, count)                                                                         \
    inline void binds(const joinery::type& all) {                                                  \
        [[maybe_unused]] const auto& [BOOST_PP_ENUM_PARAMS(count, field)] = all;                   \
    }                                                                                              \
    static_assert((count) > 0)

BINDS(coordination::answer, 3);
BINDS(coordination::fence, 3);
BINDS(coordination::leader, 3);
BINDS(coordination::request, 6);
BINDS(coordination::statistics, 11);

BINDS(crdt::dot, 2);
BINDS(crdt::history_gap, 3);
BINDS(crdt::lease, 3);
BINDS(crdt::list_splice<int>, 3);
BINDS(crdt::logged_event<int>, 4);
BINDS(crdt::report, 3);
BINDS(crdt::splice, 3);

BINDS(extras::audit_entry, 4);
BINDS(extras::cache_statistics, 9);
BINDS(extras::http_page, 4);
BINDS(extras::log_record, 5);
BINDS(extras::s3_credentials, 3);
BINDS(extras::store_call, 5);
BINDS(extras::trace_parent, 3);

BINDS(gossip::application_message, 2);
BINDS(gossip::channel_event, 3);
BINDS(gossip::channel_statistics, 7);
BINDS(gossip::event, 6);
BINDS(gossip::feed<int>, 2);
BINDS(gossip::feed_cursor, 1);
BINDS(gossip::identity, 12);
BINDS(gossip::lag, 5);
BINDS(gossip::membership_statistics, 18);
BINDS(gossip::move, 3);
BINDS(gossip::node_report, 3);
BINDS(gossip::outgoing, 3);
BINDS(gossip::peer, 11);
BINDS(gossip::place, 4);
BINDS(gossip::receipt, 1);
BINDS(gossip::replica_statistics, 8);
BINDS(gossip::seal_sender, 2);
BINDS(gossip::seal_statistics, 2);
BINDS(gossip::statistics, 70);
BINDS(gossip::ticket, 2);

BINDS(merkle::difference, 2);

BINDS(shards::census::answer, 2);
BINDS(shards::counters, 18);
BINDS(shards::coverage, 7);
BINDS(shards::lag, 3);
BINDS(shards::member_status, 7);
BINDS(shards::read_result<int>, 5);
BINDS(shards::shard_status, 7);
BINDS(shards::status, 19);
BINDS(shards::token, 3);
BINDS(shards::write_result, 5);

BINDS(storage::capabilities, 6);
BINDS(storage::entry, 3);
BINDS(storage::fence, 2);
BINDS(storage::message, 3);
BINDS(storage::receipt, 2);
BINDS(storage::status, 2);
BINDS(storage::store_request, 4);
BINDS(storage::store_result, 3);
BINDS(storage::stored_record, 4);
BINDS(storage::sync_report, 4);
BINDS(storage::version, 1);

BINDS(stream::archive_object, 3);
BINDS(stream::archive_request, 7);
BINDS(stream::bookmark, 2);
BINDS(stream::certificate, 6);
BINDS(stream::conflict_evidence, 3);
BINDS(stream::contradiction, 4);
BINDS(stream::damage, 3);
BINDS(stream::dead_letter, 6);
BINDS(stream::header, 2);
BINDS(stream::line, 2);
BINDS(stream::live_key, 12);
BINDS(stream::live_status, 3);
BINDS(stream::live_status::partition, 3);
BINDS(stream::mark, 8);
BINDS(stream::member_time, 4);
BINDS(stream::message, 8);
BINDS(stream::missing_range, 2);
BINDS(stream::offset_range, 3);
BINDS(stream::partition_status, 10);
BINDS(stream::piece, 2);
BINDS(stream::position, 4);
BINDS(stream::record, 2);
BINDS(stream::resume_point, 3);
BINDS(stream::sink_slot, 1);
BINDS(stream::stable_cut, 2);
BINDS(stream::statistics, 6);
BINDS(stream::step<int>, 3);
BINDS(stream::step_head, 5);
BINDS(stream::step_key, 4);
BINDS(stream::verify_result, 5);
BINDS(stream::want, 2);
BINDS(stream::worker_event, 5);

BINDS(testing::disk_counts, 12);
BINDS(testing::exhaustive_result, 4);
BINDS(testing::fault_counts, 14);
BINDS(testing::law_failure, 2);
BINDS(testing::law_result, 6);

BINDS(wire::error, 4);

// As in release 0.5.
BINDS(stream::checkpoint_request, 12);
BINDS(stream::checkpoint_restore<int>, 11);
BINDS(stream::checkpoint_snapshot<int>, 4);
BINDS(stream::checkpoint_stopped, 1);
BINDS(stream::checkpointer_options, 12);
BINDS(stream::checkpointer_status, 21);

#if __has_include(<curl/curl.h>)
BINDS(extras::tracer_statistics, 3);
#endif

#undef BINDS

// As in release 0.7. One more kind would break a switch without a default under -Werror=switch.
static_assert(name_of(joinery::gossip::event_kind{44}) == "presence_failed");
static_assert(name_of(joinery::gossip::event_kind{45}).empty());

inline auto encoded(const joinery::stream::bookmark& mark) { return joinery::wire::encode(mark); }

struct row {
    BOOST_HANA_DEFINE_STRUCT(row, (joinery::stream::count, hits));
};
inline auto address_of_observe() { return &joinery::stream::collector<std::string, row>::observe; }

} // namespace bindings_test
