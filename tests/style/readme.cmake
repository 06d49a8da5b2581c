# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 4.4)
# The code of these pages is taken from examples, which are compiled and run.

# The example has the lines of the excerpt, in their order.
function(check_lines page excerpt example)
  file(READ "${SOURCE}/examples/${example}" rest)
  while(excerpt MATCHES "^[ \n]*([^\n]+)\n(.*)")
    set(excerpt "${CMAKE_MATCH_2}")
    string(FIND "${rest}" "${CMAKE_MATCH_1}" place)
    if(place EQUAL -1)
      message(FATAL_ERROR "examples/${example} lacks this of ${page}: ${CMAKE_MATCH_1}")
    endif()
    string(SUBSTRING "${rest}" ${place} -1 rest)
  endwhile()
endfunction()

# The block after `opening` is an excerpt of the example.
function(check_excerpt page opening example)
  file(READ "${SOURCE}/${page}" text)
  if(NOT text MATCHES "${opening}\n([^`]+)```")
    message(FATAL_ERROR "${page} has no excerpt of examples/${example}")
  endif()
  check_lines(${page} "${CMAKE_MATCH_1}" ${example})
endfunction()

# Each C++ block is an excerpt of the last example that the page names before it.
function(check_all_blocks page)
  file(READ "${SOURCE}/${page}" text)
  while(text MATCHES "^(.*)```cpp\n([^`]+)```")
    set(text "${CMAKE_MATCH_1}")
    set(excerpt "${CMAKE_MATCH_2}")
    if(NOT text MATCHES "^.*examples/([0-9][0-9a-z_/]+[.][ch]pp)")
      message(FATAL_ERROR "${page} names no example before this: ${excerpt}")
    endif()
    check_lines(${page} "${excerpt}" ${CMAKE_MATCH_1})
  endwhile()
endfunction()

# The page's first C++ block is the whole example, from its first #include on.
function(check_whole page example)
  file(READ "${SOURCE}/${page}" text)
  file(READ "${SOURCE}/examples/${example}" program)
  string(REGEX MATCH "#include.*" program "${program}")
  if(NOT text MATCHES "```cpp\n([^`]+)```" OR NOT CMAKE_MATCH_1 STREQUAL program)
    message(FATAL_ERROR "${page}: the first program is not examples/${example}")
  endif()
endfunction()

check_all_blocks(README.md)
check_whole(README.md 00_cart.cpp)
check_all_blocks(docs/core/first-steps.md)
check_all_blocks(docs/checkpointer/first-consumer.md)
check_all_blocks(docs/checkpointer/tutorial.md)
check_all_blocks(docs/extras/first-service.md)
check_all_blocks(docs/extras/first-job.md)
check_all_blocks(docs/extras/presence.md)
check_all_blocks(docs/extras/shards.md)

check_excerpt(docs/core/checkpoint-crdt.md "```c[+][+]" 19_gossiped_checkpoints.cpp)
