# SPDX-License-Identifier: Apache-2.0
# Compiles a program for another system with Zig, which has its headers. Nothing is linked or run.
#   cmake -DSYSTEM=aarch64-macos -DWORK=build/systems -P tests/headers/systems.cmake
# -DPROGRAM names another source file, and -DFOLDERS where the libraries' headers are.
cmake_minimum_required(VERSION 4.4)
set(source "${CMAKE_CURRENT_LIST_DIR}/../..")
if(NOT ZIG)
  set(ZIG "${source}/build/zig/ziglang/zig")
endif()
if(NOT EXISTS "${ZIG}")
  message("SKIPPED: it needs Zig, which scripts/setup --examples installs")
  return()
endif()
if(NOT PROGRAM)
  set(PROGRAM "${CMAKE_CURRENT_LIST_DIR}/systems.cpp")
endif()

# Links to the libraries alone, since this machine's system headers lie beside them.
file(REMOVE_RECURSE "${WORK}")
file(MAKE_DIRECTORY "${WORK}/libraries")
foreach(name asio boost cereal xxhash.h)
  find_file(${name}_at ${name} PATHS ${FOLDERS} /usr/local/include /usr/include
    NO_DEFAULT_PATH REQUIRED)
  file(CREATE_LINK "${${name}_at}" "${WORK}/libraries/${name}" SYMBOLIC)
endforeach()

set(ENV{ZIG_GLOBAL_CACHE_DIR} "${WORK}/cache")
set(ENV{ZIG_LOCAL_CACHE_DIR} "${WORK}/cache")
execute_process(COMMAND "${ZIG}" c++ -target ${SYSTEM} -std=c++23 -O0 -g0 -fno-sanitize=all -w
  "-I${source}/include" -isystem "${WORK}/libraries" -S -emit-llvm "${PROGRAM}" -o "${WORK}/unit.ll"
  COMMAND_ERROR_IS_FATAL ANY)

if(SYSTEM MATCHES "macos")
  file(STRINGS "${WORK}/unit.ll" full_syncs REGEX "call .*fcntl.* 51\\)") # F_FULLFSYNC
  if(NOT full_syncs)
    message(FATAL_ERROR "a sync does not flush the drive on macOS")
  endif()
endif()
