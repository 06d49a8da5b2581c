# SPDX-License-Identifier: Apache-2.0

# What extras need, for our own tests and examples: joinery_asio, joinery_sqlite, joinery_nats,
# joinery_kafka, joinery_kafka_cpp, joinery_sodium, joinery_postgres, joinery_zlib and joinery_curl,
# as far as they are installed. The library itself links none of them.
find_package(Threads REQUIRED)

# joinery_library(<name> <header> [<library>])
function(joinery_library name header)
  string(TOUPPER "JOINERY_${name}" upper)
  find_path(${upper}_INCLUDE_DIR ${header})
  mark_as_advanced(${upper}_INCLUDE_DIR)
  set(needed "${${upper}_INCLUDE_DIR}")
  if(ARGC GREATER 2)
    find_library(${upper}_LIBRARY ${ARGV2})
    mark_as_advanced(${upper}_LIBRARY)
    list(APPEND needed "${${upper}_LIBRARY}")
  endif()
  if(needed MATCHES "NOTFOUND")
    return()
  endif()
  add_library(joinery_${name} INTERFACE IMPORTED)
  target_include_directories(joinery_${name} INTERFACE "${${upper}_INCLUDE_DIR}")
  target_link_libraries(joinery_${name} INTERFACE Threads::Threads ${${upper}_LIBRARY})
endfunction()

joinery_library(asio asio.hpp)
joinery_library(sqlite sqlite3.h sqlite3)
joinery_library(nats nats/nats.h nats)
joinery_library(kafka librdkafka/rdkafka.h rdkafka)
joinery_library(kafka_cpp librdkafka/rdkafkacpp.h rdkafka++)
joinery_library(sodium sodium.h sodium)
joinery_library(postgres postgresql/libpq-fe.h pq)
joinery_library(zlib zlib.h z)
joinery_library(curl curl/curl.h curl)
if(TARGET joinery_asio)
  target_compile_definitions(joinery_asio INTERFACE ASIO_STANDALONE)
endif()
