# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.25)
# The block after `opening` is an excerpt of an example, which is compiled and run.
function(check_excerpt page opening example)
  file(READ "${SOURCE}/${page}" text)
  file(READ "${SOURCE}/examples/${example}.cpp" rest)
  string(REGEX MATCH "${opening}\n([^`]+)```" block "${text}")
  set(excerpt "${CMAKE_MATCH_1}")
  if(NOT excerpt)
    message(FATAL_ERROR "${page} has no excerpt of examples/${example}.cpp")
  endif()
  while(excerpt MATCHES "^[ \n]*([^\n]+)\n(.*)")
    set(excerpt "${CMAKE_MATCH_2}")
    string(FIND "${rest}" "${CMAKE_MATCH_1}" place)
    if(place EQUAL -1)
      message(FATAL_ERROR "examples/${example}.cpp lacks this of ${page}: ${CMAKE_MATCH_1}")
    endif()
    string(SUBSTRING "${rest}" ${place} -1 rest)
  endwhile()
endfunction()

check_excerpt(README.md "```cpp" 01_shared_struct)
check_excerpt(docs/guides/shards.md "```cpp" 15_shards)

# docs/guides/databases.md opens with excerpts too. As `c++` they are not compiled a second time.
foreach(example 16_records 17_cache 18_queue)
  check_excerpt(docs/guides/databases.md "${example}[.]cpp[):\n]+```c[+][+]" ${example})
endforeach()
