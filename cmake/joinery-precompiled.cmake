# SPDX-License-Identifier: Apache-2.0
# joinery::precompiled: a target that links it precompiles Joinery's headers, with its own flags and
# macros. The build and the installed package both read this file.
#
# Each kind of program has its own list. g++ instantiates the templates that precompiled inline
# functions use in every unit again, so headers that a program does not need undo the gain.
if(TARGET joinery::precompiled)
  return()
endif()

set(joinery_precompiled_targets "")

# joinery_precompiled_target(<name> HEADERS <header>... HOST <header>): joinery::<name>.
# The header of the host is only for programs that link joinery::asio, which defines the macro.
function(joinery_precompiled_target name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "HOST" "HEADERS")
  list(JOIN arg_HEADERS ">\n#include <joinery/" includes)
  set(header "${CMAKE_CURRENT_BINARY_DIR}/joinery_compiled/${name}.hpp")
  file(CONFIGURE OUTPUT "${header}" @ONLY CONTENT [[
#include <joinery/@includes@>
#if defined(ASIO_STANDALONE) && __has_include(<asio.hpp>) && !defined(_WIN32)
#include <joinery/@arg_HOST@>
#endif
]])

  add_library(joinery::${name} INTERFACE IMPORTED ${joinery_scope})
  target_link_libraries(joinery::${name} INTERFACE joinery::joinery)
  target_precompile_headers(joinery::${name} INTERFACE "$<$<COMPILE_LANGUAGE:CXX>:${header}>")
  set(joinery_precompiled_targets ${joinery_precompiled_targets} ${name} PARENT_SCOPE)
endfunction()

joinery_precompiled_target(precompiled
  HEADERS crdt.hpp gossip.hpp
  HOST extras/host.hpp)
joinery_precompiled_target(precompiled_stream
  HEADERS stream/aggregate.hpp stream/worker.hpp
  HOST extras/host.hpp)
joinery_precompiled_target(precompiled_checkpointer
  HEADERS crdt/g_counter.hpp crdt/struct.hpp stream/checkpointer.hpp
  HOST extras/shared_checkpointer.hpp)
