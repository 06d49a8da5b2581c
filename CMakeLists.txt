# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 4.4)

# The version stands in one place.
set(version_header "${CMAKE_CURRENT_SOURCE_DIR}/include/joinery_version.hpp")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${version_header}")
file(STRINGS "${version_header}" version REGEX "^#define JOINERY_VERSION_[A-Z]+ [0-9]+$")
list(TRANSFORM version REPLACE ".* " "")
list(JOIN version "." version)
project(joinery VERSION ${version} LANGUAGES CXX
  DESCRIPTION "A header-only C++23 toolkit for replicating state with CRDTs and gossip")

# Folder = namespace = target = test folder. Arrows run down only:
#   extras              what touches the machine or another system
#     |
#   stream  coordination  shards    testing (may use everything, is used by tests only)
#      \       |        /
#      gossip
#     |
#   storage
#     |
#   crdt   merkle      siblings
#       \   /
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

set(CMAKE_CXX_SCAN_FOR_MODULES OFF) # there are none, and the scan preprocesses each source again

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

joinery_module(containers Boost::headers)
joinery_module(wire joinery::containers cereal::cereal joinery::xxhash)
joinery_module(crdt joinery::wire)
joinery_module(merkle joinery::wire)
joinery_module(storage joinery::crdt)
joinery_module(gossip joinery::crdt joinery::merkle joinery::storage)
joinery_module(stream joinery::gossip)

# Locks and leaders. Not part of <joinery.hpp>.
joinery_module(coordination joinery::gossip)
# Many states, each on k of N members. Not part of <joinery.hpp>.
joinery_module(shards joinery::gossip)
joinery_module(testing joinery::gossip joinery::stream joinery::coordination)

# What touches the machine. joinery::extras links no outside library; joinery::asio,
# joinery::postgres and so on add one each.
joinery_module(extras joinery::stream joinery::coordination joinery::shards)
set(joinery_scope GLOBAL)
include(cmake/joinery-extras.cmake)
include(cmake/joinery-job.cmake)

# Everything an application uses; testing is for tests and is asked for by name.
joinery_module(joinery joinery::wire joinery::crdt joinery::merkle joinery::gossip joinery::stream)

file(GLOB library CONFIGURE_DEPENDS RELATIVE "${PROJECT_SOURCE_DIR}/include"
  include/compiled.ipp include/compiled/*.ipp)
set_property(GLOBAL APPEND PROPERTY JOINERY_HEADERS ${library})

if(PROJECT_IS_TOP_LEVEL)
  include(cmake/joinery_dev.cmake)
endif()
include(cmake/joinery-compiled.cmake)
include(cmake/joinery-precompiled.cmake)

if(PROJECT_IS_TOP_LEVEL)
  target_link_libraries(joinery_compiled_options INTERFACE joinery_dev)
  include(cmake/joinery_libraries.cmake)
  include(cmake/joinery_precompile.cmake)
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
