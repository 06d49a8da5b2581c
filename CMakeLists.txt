# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.25)

# The version stands in one place.
set(version_header "${CMAKE_CURRENT_SOURCE_DIR}/include/joinery_version.hpp")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${version_header}")
file(STRINGS "${version_header}" version REGEX "^#define JOINERY_VERSION_[A-Z]+ [0-9]+$")
list(TRANSFORM version REPLACE ".* " "")
list(JOIN version "." version)
project(joinery VERSION ${version} DESCRIPTION "State that many machines change at once" LANGUAGES CXX)

# Folder = namespace = target = test folder. Arrows run down only:
#   extras              what touches the machine or another system
#     |
#   stream  coordination    testing (may use everything, is used by tests only)
#      \     /
#      gossip
#     |
#   crdt  merkle        siblings
#        \  /
#        wire
#         |
#     containers
option(JOINERY_TESTS "Build the tests" ${PROJECT_IS_TOP_LEVEL})
option(JOINERY_EXAMPLES "Build the examples" ${PROJECT_IS_TOP_LEVEL})
option(JOINERY_BENCH "Build the benchmarks, see scripts/bench" OFF)
option(JOINERY_INSTALL "Generate the installation rules" ${PROJECT_IS_TOP_LEVEL})
option(JOINERY_WERROR "Turn warnings into errors in tests and examples" OFF)
set(JOINERY_SANITIZE "" CACHE STRING "Sanitizers for tests and examples, such as address,undefined")
set(JOINERY_CASES_DIVISOR 1 CACHE STRING "Generated tests run 1/N of their cases")

if(POLICY CMP0167)
  cmake_policy(SET CMP0167 NEW) # Boost's own package configuration
endif()
# GLOBAL: a project that adds this one as a subdirectory sees these targets too.
find_package(Boost 1.74 REQUIRED GLOBAL)
if(NOT TARGET cereal::cereal) # an application may have it as a subdirectory
  find_package(cereal 1.3 REQUIRED GLOBAL)
endif()
include(cmake/joinery-xxhash.cmake)
if(joinery_xxhash_error)
  message(FATAL_ERROR "${joinery_xxhash_error}")
endif()

include(cmake/joinery_module.cmake)

joinery_module(containers
  LINKS Boost::headers
  HEADERS
    containers/aside.hpp
    containers/column.hpp
    containers/function_ref.hpp
    containers/intervals.hpp
    containers/ring.hpp
    containers/search_tree.hpp
    containers/detail/tree_links.hpp)

joinery_module(wire
  LINKS joinery::containers cereal::cereal joinery::xxhash
  HEADERS
    joinery_version.hpp
    wire.hpp
    wire/codec.hpp
    wire/error.hpp
    wire/fields.hpp
    wire/hash.hpp
    wire/json.hpp
    wire/language.hpp
    wire/limits.hpp
    wire/mac.hpp
    wire/name_of.hpp
    wire/reader.hpp
    wire/schema.hpp
    wire/schema_hash.hpp
    wire/text.hpp
    wire/unknown_members.hpp
    wire/varint.hpp
    wire/writer.hpp
    wire/detail/archive.hpp
    wire/detail/byte_order.hpp
    wire/detail/cereal_support.hpp
    wire/detail/endian.hpp
    wire/detail/fields_codec.hpp
    wire/detail/get.hpp
    wire/detail/key_order.hpp
    wire/detail/kind.hpp
    wire/detail/named_members.hpp
    wire/detail/put.hpp
    wire/detail/structs_in.hpp
    wire/detail/traits.hpp
    wire/detail/xxhash.hpp
    wire/detail/zero.hpp)

joinery_module(crdt
  LINKS joinery::wire
  HEADERS
    crdt.hpp
    crdt/anchor.hpp
    crdt/bounded_counter.hpp
    crdt/causal_context.hpp
    crdt/causal_counter.hpp
    crdt/dot.hpp
    crdt/dot_store.hpp
    crdt/dw_flag.hpp
    crdt/entries.hpp
    crdt/error.hpp
    crdt/event_log.hpp
    crdt/ew_flag.hpp
    crdt/footprint.hpp
    crdt/g_counter.hpp
    crdt/g_map.hpp
    crdt/g_set.hpp
    crdt/hybrid_clock.hpp
    crdt/hyperloglog.hpp
    crdt/json.hpp
    crdt/kept_fields.hpp
    crdt/lattice.hpp
    crdt/list.hpp
    crdt/lww_map.hpp
    crdt/lww_register.hpp
    crdt/max_register.hpp
    crdt/merge_encoded.hpp
    crdt/merge_reporting.hpp
    crdt/min_register.hpp
    crdt/mv_register.hpp
    crdt/or_map.hpp
    crdt/or_set.hpp
    crdt/pn_counter.hpp
    crdt/print.hpp
    crdt/replica_id.hpp
    crdt/row_map.hpp
    crdt/rw_set.hpp
    crdt/sequence_error.hpp
    crdt/struct.hpp
    crdt/text.hpp
    crdt/tree.hpp
    crdt/two_p_set.hpp
    crdt/version_vector.hpp
    crdt/voted_register.hpp
    crdt/detail/address_numbers.hpp
    crdt/detail/causal.hpp
    crdt/detail/checked.hpp
    crdt/detail/chunk_bits.hpp
    crdt/detail/chunk_sequence.hpp
    crdt/detail/chunk_slot.hpp
    crdt/detail/compiler.hpp
    crdt/detail/content.hpp
    crdt/detail/counts.hpp
    crdt/detail/cursors.hpp
    crdt/detail/dot_balance.hpp
    crdt/detail/dot_columns.hpp
    crdt/detail/dot_set.hpp
    crdt/detail/dot_view.hpp
    crdt/detail/element.hpp
    crdt/detail/element_hash.hpp
    crdt/detail/entry_versions.hpp
    crdt/detail/event_block.hpp
    crdt/detail/event_order.hpp
    crdt/detail/event_runs.hpp
    crdt/detail/event_store.hpp
    crdt/detail/extreme_register.hpp
    crdt/detail/int128.hpp
    crdt/detail/json_reader.hpp
    crdt/detail/key_hints.hpp
    crdt/detail/late.hpp
    crdt/detail/mark.hpp
    crdt/detail/moved_dots.hpp
    crdt/detail/ordered_chunks.hpp
    crdt/detail/payload_column.hpp
    crdt/detail/place_of.hpp
    crdt/detail/plain_algorithms.hpp
    crdt/detail/register_block.hpp
    crdt/detail/replica_counts.hpp
    crdt/detail/rights.hpp
    crdt/detail/show.hpp
    crdt/detail/signed_int128.hpp
    crdt/detail/slot_lattice.hpp
    crdt/detail/slot_list.hpp
    crdt/detail/slot_merge.hpp
    crdt/detail/small_column.hpp
    crdt/detail/sorted_pages.hpp
    crdt/detail/steady.hpp
    crdt/detail/wide.hpp
    crdt/detail/sequence/list_reading.hpp
    crdt/detail/sequence/place_bytes.hpp
    crdt/detail/sequence/sequence.hpp
    crdt/detail/sequence/sequence_body.hpp
    crdt/detail/sequence/sequence_causal.hpp
    crdt/detail/sequence/sequence_codec.hpp
    crdt/detail/sequence/sequence_dots.hpp
    crdt/detail/sequence/sequence_element.hpp
    crdt/detail/sequence/sequence_items.hpp
    crdt/detail/sequence/sequence_leaf.hpp
    crdt/detail/sequence/sequence_leaves.hpp
    crdt/detail/sequence/sequence_moves.hpp
    crdt/detail/sequence/sequence_path.hpp
    crdt/detail/sequence/sequence_place.hpp
    crdt/detail/sequence/sequence_store.hpp
    crdt/detail/sequence/sequence_changes.hpp
    crdt/detail/sequence/text_difference.hpp
    crdt/detail/sequence/text_reading.hpp
    crdt/detail/set/chunk_column.hpp
    crdt/detail/set/chunk_places.hpp
    crdt/detail/set/element_body.hpp
    crdt/detail/set/element_chunk.hpp
    crdt/detail/set/element_codec.hpp
    crdt/detail/set/element_index.hpp
    crdt/detail/set/element_store.hpp
    crdt/detail/set/few_elements.hpp
    crdt/detail/set/index_rows.hpp
    crdt/detail/set/packed_elements.hpp
    crdt/detail/set/scattered_elements.hpp)

joinery_module(merkle
  LINKS joinery::wire
  HEADERS
    merkle.hpp
    merkle/chunks.hpp
    merkle/digest.hpp
    merkle/index.hpp
    merkle/options.hpp
    merkle/reconciler.hpp
    merkle/responder.hpp
    merkle/detail/bits.hpp
    merkle/detail/block.hpp
    merkle/detail/cell.hpp
    merkle/detail/exchange.hpp
    merkle/detail/field.hpp
    merkle/detail/frame.hpp
    merkle/detail/opening.hpp
    merkle/detail/pending.hpp
    merkle/detail/probe.hpp
    merkle/detail/resolve.hpp
    merkle/detail/sketch.hpp
    merkle/detail/trie.hpp)

joinery_module(gossip
  LINKS joinery::crdt joinery::merkle
  HEADERS
    gossip.hpp
    gossip/changes.hpp
    gossip/config.hpp
    gossip/engine.hpp
    gossip/event.hpp
    gossip/feed.hpp
    gossip/identity.hpp
    gossip/membership.hpp
    gossip/membership_config.hpp
    gossip/peer.hpp
    gossip/placement.hpp
    gossip/prometheus.hpp
    gossip/random.hpp
    gossip/replica.hpp
    gossip/seal.hpp
    gossip/statistics.hpp
    gossip/storage.hpp
    gossip/detail/engine_core.hpp
    gossip/detail/estimates.hpp
    gossip/detail/events.hpp
    gossip/detail/merger.hpp
    gossip/detail/own_bytes.hpp
    gossip/detail/peer_record.hpp
    gossip/detail/peer_table.hpp
    gossip/detail/report.hpp
    gossip/detail/datagram/blobs.hpp
    gossip/detail/datagram/greeting.hpp
    gossip/detail/datagram/kind.hpp
    gossip/detail/datagram/layout.hpp
    gossip/detail/datagram/link.hpp
    gossip/detail/datagram/links.hpp
    gossip/detail/datagram/member.hpp
    gossip/detail/datagram/message.hpp
    gossip/detail/datagram/questions.hpp
    gossip/detail/datagram/roster.hpp
    gossip/detail/datagram/send_queue.hpp
    gossip/detail/dissemination/dissemination.hpp
    gossip/detail/dissemination/holdings.hpp
    gossip/detail/dissemination/overlay.hpp
    gossip/detail/dissemination/pulls.hpp
    gossip/detail/dissemination/relay.hpp
    gossip/detail/durable/confirmation.hpp
    gossip/detail/durable/journal.hpp
    gossip/detail/durable/log_file.hpp
    gossip/detail/durable/numbered.hpp
    gossip/detail/durable/recovery.hpp
    gossip/detail/membership/failure_detector.hpp
    gossip/detail/membership/hint_queue.hpp
    gossip/detail/membership/member_message.hpp
    gossip/detail/membership/members.hpp
    gossip/detail/membership/path_search.hpp
    gossip/detail/membership/probes.hpp
    gossip/detail/membership/roster_sync.hpp
    gossip/detail/membership/suspicion.hpp
    gossip/detail/membership/this_member.hpp
    gossip/detail/membership/witnessed_clock.hpp
    gossip/detail/repair/entry_transfer.hpp
    gossip/detail/repair/index_key.hpp
    gossip/detail/repair/repair.hpp
    gossip/detail/state/delta_reader.hpp
    gossip/detail/state/feed_log.hpp
    gossip/detail/state/field_indexes.hpp
    gossip/detail/state/indexed_state.hpp
    gossip/detail/state/state_port.hpp
    gossip/detail/state/typed_state.hpp)

joinery_module(stream
  LINKS joinery::gossip
  HEADERS
    stream.hpp
    stream/accumulator.hpp
    stream/archive.hpp
    stream/byte_image.hpp
    stream/certificate.hpp
    stream/checkpoint.hpp
    stream/directory_store.hpp
    stream/file_system.hpp
    stream/folders.hpp
    stream/frontier.hpp
    stream/offset_filter.hpp
    stream/open_file.hpp
    stream/partition.hpp
    stream/partition_status.hpp
    stream/partitioned.hpp
    stream/plan.hpp
    stream/posix_files.hpp
    stream/progress.hpp
    stream/source.hpp
    stream/source_keyed.hpp
    stream/statistics.hpp
    stream/step.hpp
    stream/store.hpp
    stream/submission.hpp
    stream/transfer.hpp
    stream/verdict.hpp
    stream/windowed.hpp
    stream/worker.hpp
    stream/worker_event.hpp
    stream/worker_options.hpp
    stream/detail/ack.hpp
    stream/detail/bases.hpp
    stream/detail/beginnings.hpp
    stream/detail/blob_exchange.hpp
    stream/detail/cells.hpp
    stream/detail/chunk_pool.hpp
    stream/detail/closing.hpp
    stream/detail/continuity.hpp
    stream/detail/copier.hpp
    stream/detail/cut.hpp
    stream/detail/cut_fetcher.hpp
    stream/detail/cut_shelf.hpp
    stream/detail/cut_store.hpp
    stream/detail/doubtful_names.hpp
    stream/detail/fits.hpp
    stream/detail/floor.hpp
    stream/detail/holders.hpp
    stream/detail/judge.hpp
    stream/detail/keys.hpp
    stream/detail/ledger.hpp
    stream/detail/notices.hpp
    stream/detail/object_packs.hpp
    stream/detail/offset_ranges.hpp
    stream/detail/records.hpp
    stream/detail/signer_set.hpp
    stream/detail/summary.hpp
    stream/detail/terms.hpp
    stream/detail/whole_counters.hpp)

# Locks and leaders. Not part of <joinery.hpp>.
joinery_module(coordination
  LINKS joinery::gossip
  HEADERS
    coordination.hpp
    coordination/barrier.hpp
    coordination/cell.hpp
    coordination/component.hpp
    coordination/election.hpp
    coordination/fence.hpp
    coordination/latch.hpp
    coordination/lock.hpp
    coordination/lock_options.hpp
    coordination/once.hpp
    coordination/statistics.hpp
    coordination/detail/claims.hpp
    coordination/detail/gathering.hpp
    coordination/detail/lock_rule.hpp
    coordination/detail/participant.hpp
    coordination/detail/text_codec.hpp)

joinery_module(testing
  LINKS joinery::gossip joinery::stream joinery::coordination
  HEADERS
    testing.hpp
    testing/codec_laws.hpp
    testing/disk.hpp
    testing/entry_laws.hpp
    testing/exhaustive.hpp
    testing/lattice_laws.hpp
    testing/laws.hpp
    testing/memory_cells.hpp
    testing/model.hpp
    testing/nemesis.hpp
    testing/network.hpp
    testing/random_history.hpp
    testing/source_suite.hpp
    testing/spec.hpp
    testing/spec_causal.hpp
    testing/spec_plain.hpp
    testing/store_crash.hpp
    testing/store_outage.hpp
    testing/store_suite.hpp
    testing/visibility.hpp
    testing/detail/disk_nodes.hpp
    testing/detail/lines.hpp
    testing/detail/links.hpp)

# What touches the machine. Each header needs what it says at its beginning, Asio for example, which
# the program links itself. Tests and examples have it from cmake/joinery_libraries.cmake.
joinery_module(extras
  LINKS joinery::stream joinery::coordination
  HEADERS
    extras/advance.hpp
    extras/describe.hpp
    extras/etcd_cells.hpp
    extras/file_sink.hpp
    extras/files.hpp
    extras/folder.hpp
    extras/host.hpp
    extras/host_settings.hpp
    extras/http_server.hpp
    extras/kafka_source.hpp
    extras/keeper.hpp
    extras/nats_source.hpp
    extras/postgres_cells.hpp
    extras/shared_worker.hpp
    extras/sodium_cipher.hpp
    extras/sodium_code.hpp
    extras/sqlite_cells.hpp
    extras/sqlite_sink.hpp
    extras/status.hpp
    extras/status_page.hpp
    extras/step_refused.hpp
    extras/store_result.hpp
    extras/tool.hpp
    extras/detail/addresses.hpp
    extras/detail/arguments.hpp
    extras/detail/fed_worker.hpp
    extras/detail/http_client.hpp
    extras/detail/key_bytes.hpp
    extras/detail/locked_worker.hpp
    extras/detail/nats_client.hpp
    extras/detail/nats_reader.hpp
    extras/detail/nats_stream.hpp
    extras/detail/output_files.hpp
    extras/detail/partition_files.hpp
    extras/detail/postgres_handles.hpp
    extras/detail/record_disk.hpp
    extras/detail/record_files.hpp
    extras/detail/secret_file.hpp
    extras/detail/sqlite_handles.hpp
    extras/detail/step_writer.hpp
    extras/detail/text.hpp
    extras/detail/tool.hpp
    extras/detail/udp_port.hpp)

# Everything an application uses; testing is for tests and is asked for by name.
joinery_module(joinery
  LINKS joinery::wire joinery::crdt joinery::merkle joinery::gossip joinery::stream
  HEADERS
    joinery.hpp)

if(PROJECT_IS_TOP_LEVEL)
  include(cmake/joinery_dev.cmake)
  include(cmake/joinery_libraries.cmake)
  if(JOINERY_TESTS OR JOINERY_EXAMPLES)
    enable_testing()
  endif()
  if(JOINERY_TESTS)
    add_subdirectory(tests)
  endif()
  if(JOINERY_EXAMPLES)
    add_subdirectory(examples)
  endif()
  if(JOINERY_BENCH)
    add_subdirectory(bench)
  endif()
endif()
if(JOINERY_INSTALL)
  include(cmake/joinery_install.cmake)
endif()
