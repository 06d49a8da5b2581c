# SPDX-License-Identifier: Apache-2.0
# The readers and a service, with their libraries built from source.
set(sources "${root}/build/sources")
if(NOT EXISTS "${sources}")
  skip(readers_and_services "the sources of zlib, simdjson and cpp-httplib")
  return()
endif()

enable_language(C)
file(GLOB zlib "${sources}/zlib/*.c")
list(FILTER zlib EXCLUDE REGEX "/gz[a-z]+[.]c$")
add_library(outside OBJECT ${zlib} "${sources}/simdjson/singleheader/simdjson.cpp")
target_include_directories(outside SYSTEM PUBLIC
  "${sources}/zlib" "${sources}/simdjson/singleheader")
target_compile_options(outside PRIVATE -w)
# Zig's clang refuses the AVX-512 code of simdjson 3.0.
target_compile_definitions(outside PUBLIC SIMDJSON_IMPLEMENTATION_ICELAKE=0)

# These compare each fast path, which differs by processor, with the general one.
test_program(readers extras/connectors/field_scan_test.cpp extras/connectors/formats_test.cpp
  extras/connectors/logs_blocks_test.cpp extras/connectors/text_files_test.cpp
  extras/connectors/server_logs_test.cpp stream/text/message_test.cpp)
target_link_libraries(readers PRIVATE outside)

set(guest_list "${root}/examples/21_guest_list.cpp")
add_executable(service "${guest_list}")
target_include_directories(service SYSTEM PRIVATE "${sources}/cpp-httplib")

# The tutorial wants one file to start, with the example's name.
set(starter "${CMAKE_BINARY_DIR}/joinery_example_21_guest_list")
list(JOIN emulator " " emulate)
file(GENERATE OUTPUT "${starter}"
  CONTENT "#!/bin/sh\nexec ${emulate} '$<TARGET_FILE:service>' \"$@\"\n"
  FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE)
run(service python3 -B "${root}/tests/docs/tutorial.py" "${root}/docs/extras/first-service.md"
  "${starter}")

if(cluster IN_LIST parts)
  add_custom_command(OUTPUT native_service DEPFILE native_service.d VERBATIM
    COMMAND g++ -std=c++23 -pthread "-I${root}/include" -isystem "${sources}/cpp-httplib"
      -MD -MF native_service.d "${guest_list}" -o native_service)
  add_custom_target(native ALL DEPENDS native_service)
  run(cluster python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/cluster.py"
    "${CMAKE_BINARY_DIR}/native_service" "${starter}")
endif()
