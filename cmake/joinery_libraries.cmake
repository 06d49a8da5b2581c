# SPDX-License-Identifier: Apache-2.0
# What only our own tests, examples and benchmarks need, beside the targets of joinery-extras.cmake.
# Here too joinery_<name>_FOUND says whether joinery_<name> can be linked.
find_package(Threads REQUIRED)

joinery_find(joinery_kafka_cpp HEADER librdkafka/rdkafkacpp.h LIBRARY rdkafka++
  DEBIAN librdkafka-dev)
joinery_find(joinery_hiredis HEADER hiredis/hiredis.h LIBRARY hiredis DEBIAN libhiredis-dev)
joinery_find(joinery_crypto HEADER openssl/crypto.h LIBRARY crypto DEBIAN libssl-dev)
joinery_find(joinery_tls HEADER openssl/ssl.h LIBRARY ssl DEBIAN libssl-dev LINK joinery_crypto)
joinery_find(joinery_mosquitto HEADER mosquitto.h LIBRARY mosquitto DEBIAN libmosquitto-dev)
if(NOT joinery_mosquitto_FOUND) # here, since tests/style reads the list before examples/ is added
  set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT examples/28_mqtt.cpp)
endif()
joinery_find(joinery_boost_json HEADER boost/json/src.hpp DEBIAN libboost1.81-dev)
if(NOT joinery_boost_json_FOUND)
  set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT examples/32_quill.cpp)
endif()

# The layout of its classes depends on the macros that it was built with, which pkg-config has.
find_package(PkgConfig QUIET)
if(PkgConfig_FOUND)
  pkg_check_modules(joinery_httplib QUIET IMPORTED_TARGET GLOBAL cpp-httplib)
endif()
if(joinery_httplib_FOUND)
  add_library(joinery_httplib ALIAS PkgConfig::joinery_httplib)
endif()

# joinery_missing(<variable> <target>...): those of the targets whose library is not installed.
function(joinery_missing variable)
  set(missing "")
  foreach(target IN LISTS ARGN)
    string(REGEX REPLACE "^joinery(::|_)" "" name "${target}")
    if(NOT TARGET ${target} OR (DEFINED joinery_${name}_FOUND AND NOT joinery_${name}_FOUND))
      list(APPEND missing ${target})
    endif()
  endforeach()
  set(${variable} "${missing}" PARENT_SCOPE)
endfunction()
