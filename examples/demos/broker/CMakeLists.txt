# SPDX-License-Identifier: Apache-2.0
# Needs the packages nats-server and libnats-dev (scripts/setup --examples), see README.md.
find_program(JOINERY_NATS_SERVER nats-server PATHS /usr/sbin)
mark_as_advanced(JOINERY_NATS_SERVER)
if(NOT JOINERY_NATS_SERVER OR NOT joinery_nats_FOUND OR NOT joinery_asio_FOUND
   OR NOT joinery_zlib_FOUND)
  message(FATAL_ERROR
    "JOINERY_BROKER needs nats-server, libnats-dev, libasio-dev and zlib: scripts/setup --examples")
endif()

add_executable(broker_worker worker.cpp)
target_link_libraries(broker_worker PRIVATE
  joinery::joinery joinery_dev joinery::asio joinery::nats)
joinery_use_compiled(broker_worker host stream)

add_executable(broker_demo demo.cpp)
target_compile_definitions(broker_demo PRIVATE "NATS_SERVER_PROGRAM=\"${JOINERY_NATS_SERVER}\"")
target_link_libraries(broker_demo PRIVATE
  joinery::joinery joinery_dev joinery::nats joinery::zlib)
joinery_use_compiled(broker_demo)

# The reference answer is that of the cluster: it sees no header of the library.
add_custom_target(broker DEPENDS broker_worker broker_demo cluster_sequential)
