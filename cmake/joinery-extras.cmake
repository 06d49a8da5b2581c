# SPDX-License-Identifier: Apache-2.0
# A target for each outside library of extras/. The build and the installed package both read this
# file, so a library is always found on the machine that compiles the program.
#
# The targets always exist, and joinery_<name>_FOUND says whether one can be linked. Find modules
# are not used: they would define targets, such as ZLIB::ZLIB, that an application may define later.

# joinery_find(<target> HEADER <file> [SUFFIXES <folder>...] [LIBRARY <name>] DEBIAN <package>
#              [KNOWN_AS <target>...] [LINK <item>...])
# A target of KNOWN_AS that the application already has is used instead of a search.
function(joinery_find target)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "HEADER;LIBRARY;DEBIAN" "SUFFIXES;KNOWN_AS;LINK")
  if(TARGET ${target})
    return()
  endif()
  string(REGEX REPLACE "^joinery(::|_)" "" name "${target}")
  add_library(${target} INTERFACE IMPORTED ${joinery_scope})
  set_property(TARGET ${target} PROPERTY INTERFACE_LINK_LIBRARIES ${arg_LINK} -pthread)
  set(joinery_${name}_FOUND TRUE CACHE INTERNAL "")
  foreach(known IN LISTS arg_KNOWN_AS)
    if(TARGET ${known})
      set_property(TARGET ${target} APPEND PROPERTY INTERFACE_LINK_LIBRARIES ${known})
      return()
    endif()
  endforeach()

  string(TOUPPER "JOINERY_${name}" prefix)
  find_path(${prefix}_INCLUDE_DIR ${arg_HEADER} PATH_SUFFIXES ${arg_SUFFIXES})
  set(variables ${prefix}_INCLUDE_DIR)
  if(arg_LIBRARY)
    find_library(${prefix}_LIBRARY ${arg_LIBRARY})
    list(APPEND variables ${prefix}_LIBRARY)
  endif()
  mark_as_advanced(${variables})
  if(${prefix}_INCLUDE_DIR AND (${prefix}_LIBRARY OR NOT arg_LIBRARY))
    set_property(TARGET ${target} PROPERTY INTERFACE_INCLUDE_DIRECTORIES "${${prefix}_INCLUDE_DIR}")
    set_property(TARGET ${target} APPEND PROPERTY INTERFACE_LINK_LIBRARIES ${${prefix}_LIBRARY})
    return()
  endif()

  # CMake takes a link item with :: for a target, and quotes it when a program depends on it.
  list(JOIN variables " and " variables)
  set(error "joinery::${name} needs ${arg_DEBIAN}: install it, or set ${variables}")
  set_property(TARGET ${target} APPEND PROPERTY INTERFACE_LINK_LIBRARIES "${error}")
  set_property(TARGET ${target} PROPERTY JOINERY_ERROR "${error}")
  set(joinery_${name}_FOUND FALSE CACHE INTERNAL "")
endfunction()

set(joinery_adapters
  asio cctz curl etcd kafka nats postgres redis rocksdb s3 simdjson sodium sqlite zlib zstd)

# iconv is a part of the C library, except on macOS.
if(NOT TARGET joinery::iconv)
  add_library(joinery::iconv INTERFACE IMPORTED ${joinery_scope})
  set_property(TARGET joinery::iconv PROPERTY INTERFACE_LINK_LIBRARIES
    $<$<PLATFORM_ID:Darwin>:iconv>)
endif()

joinery_find(joinery::asio HEADER asio.hpp DEBIAN libasio-dev
  KNOWN_AS asio::asio LINK joinery::extras)
set_property(TARGET joinery::asio PROPERTY INTERFACE_COMPILE_DEFINITIONS ASIO_STANDALONE)
joinery_find(joinery::cctz HEADER cctz/time_zone.h LIBRARY cctz DEBIAN libcctz-dev
  KNOWN_AS cctz::cctz LINK joinery::extras)
joinery_find(joinery::curl HEADER curl/curl.h LIBRARY curl DEBIAN libcurl4-openssl-dev
  KNOWN_AS CURL::libcurl LINK joinery::extras)
joinery_find(joinery::kafka HEADER librdkafka/rdkafka.h LIBRARY rdkafka DEBIAN librdkafka-dev
  KNOWN_AS RdKafka::rdkafka LINK joinery::extras)
joinery_find(joinery::nats HEADER nats/nats.h LIBRARY nats DEBIAN libnats-dev
  KNOWN_AS cnats::nats cnats::nats_static LINK joinery::extras)
joinery_find(joinery::postgres HEADER libpq-fe.h SUFFIXES postgresql pgsql LIBRARY pq
  DEBIAN libpq-dev KNOWN_AS PostgreSQL::PostgreSQL LINK joinery::extras)
joinery_find(joinery::redis_crypto HEADER openssl/evp.h LIBRARY crypto DEBIAN libssl-dev
  KNOWN_AS OpenSSL::Crypto)
joinery_find(joinery::redis_ssl HEADER openssl/ssl.h LIBRARY ssl DEBIAN libssl-dev
  KNOWN_AS OpenSSL::SSL)
joinery_find(joinery::redis HEADER hiredis/hiredis.h LIBRARY hiredis DEBIAN libhiredis-dev
  KNOWN_AS hiredis::hiredis LINK joinery::extras joinery::redis_ssl joinery::redis_crypto)
if(NOT joinery_redis_ssl_FOUND)
  set_property(TARGET joinery::redis PROPERTY JOINERY_ERROR "joinery::redis needs libssl-dev")
  set(joinery_redis_FOUND FALSE CACHE INTERNAL "")
endif()
joinery_find(joinery::rocksdb HEADER rocksdb/db.h LIBRARY rocksdb DEBIAN librocksdb-dev
  KNOWN_AS RocksDB::rocksdb-shared RocksDB::rocksdb LINK joinery::extras)
joinery_find(joinery::s3 HEADER curl/curl.h LIBRARY curl DEBIAN libcurl4-openssl-dev
  KNOWN_AS CURL::libcurl LINK joinery::extras)
joinery_find(joinery::simdjson HEADER simdjson.h LIBRARY simdjson DEBIAN libsimdjson-dev
  KNOWN_AS simdjson::simdjson LINK joinery::extras)
joinery_find(joinery::sodium HEADER sodium.h LIBRARY sodium DEBIAN libsodium-dev
  KNOWN_AS unofficial-sodium::sodium libsodium::libsodium LINK joinery::extras)
joinery_find(joinery::sqlite HEADER sqlite3.h LIBRARY sqlite3 DEBIAN libsqlite3-dev
  KNOWN_AS SQLite3::SQLite3 SQLite::SQLite3 LINK joinery::extras)
joinery_find(joinery::zlib HEADER zlib.h LIBRARY z DEBIAN zlib1g-dev
  KNOWN_AS ZLIB::ZLIB LINK joinery::extras joinery::iconv)
joinery_find(joinery::zstd HEADER zstd.h LIBRARY zstd DEBIAN libzstd-dev
  KNOWN_AS zstd::libzstd zstd::libzstd_shared zstd::libzstd_static LINK joinery::extras)

# The client of etcd needs no library. For TLS a program links joinery::curl too.
if(NOT TARGET joinery::etcd)
  add_library(joinery::etcd INTERFACE IMPORTED ${joinery_scope})
  set_property(TARGET joinery::etcd PROPERTY INTERFACE_LINK_LIBRARIES joinery::extras -pthread)
  set(joinery_etcd_FOUND TRUE CACHE INTERNAL "")
endif()
