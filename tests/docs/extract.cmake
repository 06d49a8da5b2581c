# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 4.4)
# Makes a test case of each C++ block of a page, named after the last heading before it, with the
# fixture `surroundings`. With -DPROGRAMS=ON the blocks are the namespaces example_1, example_2, ...
# With -DTOGETHER=ON they follow each other as they stand, as if pasted into one file.
#
# It takes the blocks of NAME. Blocks have the page's name, until a line `<!-- examples: cache -->`
# gives those after it another. So the sections of a page can have different fixtures.
cmake_path(GET PAGE STEM current)
file(READ "${PAGE}" text)
string(REPLACE ";" "\\;" text "${text}")
# A list is not split inside brackets, so they are other characters meanwhile.
string(ASCII 1 open)
string(ASCII 2 close)
string(REPLACE "[" "${open}" text "${text}")
string(REPLACE "]" "${close}" text "${text}")
string(REPLACE "\n" ";" lines "${text}")
set(inside OFF)
set(count 0)
set(made "#pragma push_macro(\"assert\")\n#undef assert\n#define assert(...) CHECK((__VA_ARGS__))\n")
foreach(line IN LISTS lines)
  if(inside AND line STREQUAL "```")
    set(inside OFF)
    if(NOT TOGETHER)
      string(APPEND made "}\n")
    endif()
  elseif(inside)
    string(APPEND made "${line}\n")
  elseif(line MATCHES "^<!-- examples: (.*) -->$")
    set(current "${CMAKE_MATCH_1}")
  elseif(line STREQUAL "```cpp" AND current STREQUAL NAME)
    set(inside ON)
    math(EXPR count "${count} + 1")
    if(PROGRAMS)
      string(APPEND made "namespace example_${count} {\n")
    elseif(NOT TOGETHER)
      string(APPEND made "TEST_CASE_FIXTURE(surroundings, \"${heading}\") {\n"
        "if (!can_run) { return; }\n")
    endif()
  elseif(line MATCHES "^##+ (.*)$")
    set(heading "${CMAKE_MATCH_1}")
  endif()
endforeach()
if(count EQUAL 0)
  message(FATAL_ERROR "${PAGE} has no C++ block of the name ${NAME}")
endif()
string(REPLACE "${open}" "[" made "${made}")
string(REPLACE "${close}" "]" made "${made}")
file(WRITE "${OUT}" "${made}#pragma pop_macro(\"assert\")\n")
