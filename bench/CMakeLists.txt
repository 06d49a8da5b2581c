# SPDX-License-Identifier: Apache-2.0
# One program per subject, run by scripts/bench, which takes this directory as the project. Within
# the toolkit's own build the option JOINERY_BENCH adds them.
cmake_minimum_required(VERSION 4.4)
if(CMAKE_CURRENT_SOURCE_DIR STREQUAL CMAKE_SOURCE_DIR)
  project(joinery_bench LANGUAGES CXX)
  set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
  add_subdirectory(.. joinery)
  include_directories(SYSTEM ../include) # the benchmarks include <crdt/or_set.hpp>
  include(../cmake/joinery_dev.cmake)
  include(../cmake/joinery_libraries.cmake)
endif()

find_package(benchmark REQUIRED)
find_package(Threads REQUIRED)

foreach(subject crdt text apps wire merkle gossip replica churn hostile stream worker live
    coordination)
  if(NOT EXISTS "${CMAKE_CURRENT_SOURCE_DIR}/${subject}.cpp")
    continue()
  endif()
  add_executable(joinery_bench_${subject} EXCLUDE_FROM_ALL ${subject}.cpp count_allocations.cpp)
  target_link_libraries(joinery_bench_${subject} PRIVATE
    joinery::joinery joinery::testing joinery_dev benchmark::benchmark Threads::Threads)
  # Optimised whatever the build type: other figures mean nothing.
  target_compile_options(joinery_bench_${subject} PRIVATE -O3)
  target_compile_definitions(joinery_bench_${subject} PRIVATE NDEBUG)
endforeach()

# Joinery's side of the comparisons with Rust crates. It keeps the standard operator new.
file(GLOB driver_sources CONFIGURE_DEPENDS drivers/joinery/*.cpp)
add_executable(joinery_bench_driver EXCLUDE_FROM_ALL ${driver_sources})
target_link_libraries(joinery_bench_driver PRIVATE joinery::joinery joinery_dev)
target_compile_options(joinery_bench_driver PRIVATE -O3)
target_compile_definitions(joinery_bench_driver PRIVATE NDEBUG)
foreach(subject crdt merkle)
  add_dependencies(joinery_bench_${subject} joinery_bench_driver)
endforeach()

# The workloads of plain and rich text.
add_executable(joinery_bench_texts EXCLUDE_FROM_ALL
  drivers/joinery/main.cpp drivers/joinery/text.cpp drivers/rich/workloads.cpp)
target_link_libraries(joinery_bench_texts PRIVATE joinery::joinery joinery_dev)
target_compile_options(joinery_bench_texts PRIVATE -O3)
target_compile_definitions(joinery_bench_texts PRIVATE NDEBUG)
add_dependencies(joinery_bench_text joinery_bench_texts)

# The workloads of apps are also built with -O2, as most programs are.
file(GLOB app_sources CONFIGURE_DEPENDS drivers/apps/*.cpp)
foreach(option -O2 -O3)
  set(program joinery_bench_apps${option})
  add_executable(${program} EXCLUDE_FROM_ALL drivers/joinery/main.cpp ${app_sources})
  target_link_libraries(${program} PRIVATE joinery::joinery joinery_dev)
  target_compile_options(${program} PRIVATE ${option}) # the last such option counts
  target_compile_definitions(${program} PRIVATE NDEBUG)
  add_dependencies(joinery_bench_apps ${program})
endforeach()

# The workloads of sets of documents.
add_executable(joinery_bench_sets EXCLUDE_FROM_ALL
  drivers/joinery/main.cpp drivers/sets/workloads.cpp)
target_link_libraries(joinery_bench_sets PRIVATE joinery::joinery joinery_dev)
target_compile_options(joinery_bench_sets PRIVATE -O2)
target_compile_definitions(joinery_bench_sets PRIVATE NDEBUG)
add_dependencies(joinery_bench_merkle joinery_bench_sets)

# release_headers(<variable> <version> <commit>): empty unless the checkout has its history.
function(release_headers variable version commit)
  set(release "${CMAKE_CURRENT_BINARY_DIR}/${version}")
  if(NOT EXISTS "${release}/include")
    execute_process(COMMAND git archive "--output=${release}.tar" ${commit} include
      WORKING_DIRECTORY "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/.." RESULT_VARIABLE failed ERROR_QUIET)
    if(failed)
      set(${variable} "" PARENT_SCOPE)
      return()
    endif()
    file(ARCHIVE_EXTRACT INPUT "${release}.tar" DESTINATION "${release}")
  endif()
  set(${variable} "${release}/include" PARENT_SCOPE)
endfunction()

# The engine's scenarios and its driver, also with the headers of release 0.9.
function(gossip_scenario program)
  add_executable(${program} EXCLUDE_FROM_ALL gossip/scenario/main.cpp)
  target_link_libraries(${program} PRIVATE joinery::joinery joinery::testing)
  target_compile_options(${program} PRIVATE -O3)
  target_compile_definitions(${program} PRIVATE NDEBUG)
  add_dependencies(joinery_bench_gossip ${program})
endfunction()
gossip_scenario(joinery_bench_gossip_scenario)
target_link_libraries(joinery_bench_gossip_scenario PRIVATE joinery_dev)
release_headers(headers_0_9 0.9 630aeaba)
if(headers_0_9)
  gossip_scenario(joinery_bench_gossip_scenario_0_9)
  target_include_directories(joinery_bench_gossip_scenario_0_9 BEFORE PRIVATE "${headers_0_9}")
endif()

# The processes that the rows of replicas start. They are threaded, so no allocations are counted.
if(joinery_asio_FOUND)
  foreach(folder replica pekko)
    set(program joinery_bench_${folder}_node)
    add_executable(${program} EXCLUDE_FROM_ALL ${folder}/node.cpp)
    target_link_libraries(${program} PRIVATE joinery::asio joinery_dev)
    target_compile_options(${program} PRIVATE -O3)
    target_compile_definitions(${program} PRIVATE NDEBUG)
    add_dependencies(joinery_bench_replica ${program})
  endforeach()
endif()

# Shards have a program for the rows and one for a member. Neither counts allocations.
if(joinery_asio_FOUND)
  add_executable(joinery_bench_shards EXCLUDE_FROM_ALL
    shards.cpp shards/nodes.cpp shards/replicas.cpp)
  add_executable(joinery_bench_shards_member EXCLUDE_FROM_ALL shards/member.cpp)
  add_dependencies(joinery_bench_shards joinery_bench_shards_member)
  target_link_libraries(joinery_bench_shards PRIVATE benchmark::benchmark)
  target_compile_definitions(joinery_bench_shards PRIVATE
    JOINERY_VALKEY="${CMAKE_CURRENT_SOURCE_DIR}/../build/valkey/bin")
  foreach(program joinery_bench_shards joinery_bench_shards_member)
    target_link_libraries(${program} PRIVATE joinery::joinery joinery::asio joinery_dev)
    target_compile_options(${program} PRIVATE -O3)
    target_compile_definitions(${program} PRIVATE NDEBUG)
  endforeach()
endif()

# The processes that the rows of live jobs start.
if(joinery_asio_FOUND AND joinery_sqlite_FOUND)
  add_executable(joinery_bench_nexmark EXCLUDE_FROM_ALL ../examples/nexmark/main.cpp)
  target_link_libraries(joinery_bench_nexmark PRIVATE
    joinery::joinery joinery::asio joinery::sqlite joinery_dev)
  target_compile_options(joinery_bench_nexmark PRIVATE -O3)
  target_compile_definitions(joinery_bench_nexmark PRIVATE NDEBUG)
  add_dependencies(joinery_bench_live joinery_bench_nexmark)
  target_link_libraries(joinery_bench_live PRIVATE joinery::sqlite)
  target_compile_definitions(joinery_bench_live PRIVATE
    "NEXMARK_PROGRAM=\"$<TARGET_FILE:joinery_bench_nexmark>\"")
endif()

# The broker is that of the tests.
find_package(doctest QUIET)
if(TARGET joinery_bench_nexmark AND joinery_kafka_FOUND AND TARGET doctest::doctest)
  add_executable(joinery_bench_kafka_tool EXCLUDE_FROM_ALL ../tests/extras/runs/kafka_tool.cpp)
  target_link_libraries(joinery_bench_kafka_tool PRIVATE
    joinery::extras joinery::kafka doctest::doctest $<TARGET_NAME_IF_EXISTS:joinery_checkout>)
  target_compile_options(joinery_bench_kafka_tool PRIVATE -O0)
  add_executable(joinery_bench_backlog EXCLUDE_FROM_ALL live/backlog.cpp)
  target_link_libraries(joinery_bench_backlog PRIVATE
    joinery::joinery joinery::asio joinery::kafka joinery::sqlite joinery_dev)
  target_compile_options(joinery_bench_backlog PRIVATE -O3)
  target_compile_definitions(joinery_bench_backlog PRIVATE NDEBUG)
  add_dependencies(joinery_bench_live joinery_bench_kafka_tool joinery_bench_backlog)
  target_compile_definitions(joinery_bench_live PRIVATE
    "KAFKA_TOOL=\"$<TARGET_FILE:joinery_bench_kafka_tool>\""
    "BACKLOG_PROGRAM=\"$<TARGET_FILE:joinery_bench_backlog>\"")
endif()

if(joinery_asio_FOUND AND joinery_zlib_FOUND)
  add_subdirectory(flink)
  if(joinery_simdjson_FOUND)
    add_subdirectory(batch)
  endif()
endif()

if(joinery_asio_FOUND AND joinery_postgres_FOUND AND joinery_sqlite_FOUND)
  add_subdirectory(checkpointer)
endif()

# Beside a peer on the JVM, RocksDB is the optimised build that scripts/setup --bench installs.
set(fast_rocksdb "${CMAKE_CURRENT_SOURCE_DIR}/../build/rocksdb")
if(joinery_asio_FOUND AND joinery_rocksdb_FOUND AND joinery_sqlite_FOUND)
  add_library(joinery_bench_rocksdb INTERFACE)
  if(EXISTS "${fast_rocksdb}/include/rocksdb/db.h")
    # That folder has other libraries' headers too.
    file(MAKE_DIRECTORY "${CMAKE_CURRENT_BINARY_DIR}/fast_rocksdb")
    file(CREATE_LINK "${fast_rocksdb}/include/rocksdb"
      "${CMAKE_CURRENT_BINARY_DIR}/fast_rocksdb/rocksdb" SYMBOLIC)
    target_include_directories(joinery_bench_rocksdb SYSTEM INTERFACE
      "${CMAKE_CURRENT_BINARY_DIR}/fast_rocksdb")
    # It needs a newer standard library than the system's.
    target_link_libraries(joinery_bench_rocksdb INTERFACE
      joinery::extras "${fast_rocksdb}/lib/librocksdb.so" "${fast_rocksdb}/lib/libstdc++.so")
  else()
    target_link_libraries(joinery_bench_rocksdb INTERFACE joinery::rocksdb)
  endif()
  add_subdirectory(keyed_state)
  if(joinery_kafka_FOUND AND TARGET joinery_bench_kafka_tool)
    add_subdirectory(consumer)
  endif()
endif()

# Rows over a store are left out where its client is missing, or libcurl to compare with.
foreach(library postgres sqlite curl)
  if(joinery_${library}_FOUND)
    target_link_libraries(joinery_bench_coordination PRIVATE joinery::${library})
    target_compile_definitions(joinery_bench_coordination PRIVATE HAS_joinery_${library})
  endif()
endforeach()
# It has threads, so it counts allocations by itself.
add_executable(joinery_bench_databases EXCLUDE_FROM_ALL databases.cpp)
target_link_libraries(joinery_bench_databases PRIVATE
  joinery::extras joinery_dev benchmark::benchmark Threads::Threads)
target_compile_options(joinery_bench_databases PRIVATE -O3)
target_compile_definitions(joinery_bench_databases PRIVATE NDEBUG)
foreach(library postgres redis s3 sodium sqlite zstd)
  if(joinery_${library}_FOUND)
    target_link_libraries(joinery_bench_databases PRIVATE joinery::${library})
    target_compile_definitions(joinery_bench_databases PRIVATE HAS_joinery_${library})
  endif()
endforeach()
# The rows of channels use the host's socket.
if(joinery_asio_FOUND)
  target_link_libraries(joinery_bench_gossip PRIVATE joinery::asio)
  target_compile_definitions(joinery_bench_gossip PRIVATE HAS_joinery_asio)
endif()
# A broker to compare with, where there is one (scripts/setup --examples).
find_program(JOINERY_NATS_SERVER nats-server PATHS /usr/sbin)
mark_as_advanced(JOINERY_NATS_SERVER)
if(JOINERY_NATS_SERVER AND joinery_nats_FOUND)
  target_link_libraries(joinery_bench_gossip PRIVATE joinery::nats)
  target_compile_definitions(joinery_bench_gossip PRIVATE
    "NATS_SERVER_PROGRAM=\"${JOINERY_NATS_SERVER}\"")
endif()
