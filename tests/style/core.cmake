# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 4.4)
# The core stays small: whatever crdt, merkle and gossip include, in any branch of an #if and through
# any other header, is the C++ standard library without its doors to the system, Boost, cereal or
# xxHash. A copy of these headers alone builds into a program that links no library.
string(JOIN "|" allowed
  "[a-z_0-9]+" # the standard library
  "boost/(container|hana|intrusive)/.*" "cereal/.*" "rapidjson/.*" "xxhash[.]h"
  "[a-z]+intrin[.]h" "arm_[a-z]+[.]h" # the compiler's
  "sys/single_threaded[.]h") # one flag of glibc, read only where glibc has it
string(JOIN "|" refused barrier condition_variable csignal cstdio ctime filesystem fstream future
  iostream latch mutex semaphore shared_mutex stop_token thread)

set(root "${SOURCE}/include")
file(GLOB_RECURSE waiting RELATIVE "${root}"
  "${root}/crdt/*.hpp" "${root}/merkle/*.hpp" "${root}/gossip/*.hpp")
list(APPEND waiting crdt.hpp merkle.hpp gossip.hpp)
set(public "${waiting}")
list(FILTER public EXCLUDE REGEX "/detail/")

file(REMOVE_RECURSE "${BUILD}")
set(wrong "")
while(waiting)
  list(POP_FRONT waiting header)
  if(EXISTS "${BUILD}/joinery/${header}")
    continue()
  endif()
  configure_file("${root}/${header}" "${BUILD}/joinery/${header}" COPYONLY)
  cmake_path(GET header PARENT_PATH folder)
  file(STRINGS "${root}/${header}" includes REGEX "^ *# *include")
  foreach(include IN LISTS includes)
    string(REGEX REPLACE "^ *# *include *[<\"]([^>\"]+)[>\"].*" "\\1" path "${include}")
    cmake_path(SET own NORMALIZE "./${folder}/${path}")
    if(include MATCHES "include *\"" AND EXISTS "${root}/${own}")
      list(APPEND waiting "${own}")
    elseif(header STREQUAL "wire/random_seed.hpp" AND path MATCHES "^(sys/random|unistd)[.]h$")
      # for getentropy, the core's one call to the system
    elseif(NOT path MATCHES "^(${allowed})$" OR path MATCHES "^(${refused})$")
      string(APPEND wrong "${header} is part of the core and includes <${path}>\n")
    endif()
  endforeach()
endwhile()
if(wrong)
  message(FATAL_ERROR "${wrong}")
endif()

list(JOIN public ">\n#include <joinery/" includes)
file(WRITE "${BUILD}/core.cpp" "#include <joinery/${includes}>\nint main() {}\n")
list(REMOVE_ITEM PACKAGES "${root}" "")
list(TRANSFORM PACKAGES PREPEND -idirafter)
execute_process(COMMAND "${COMPILER}" -std=c++23 -I. ${PACKAGES} core.cpp -o core
  WORKING_DIRECTORY "${BUILD}" COMMAND_ERROR_IS_FATAL ANY)
