# SPDX-License-Identifier: Apache-2.0

# joinery_dev: what our own tests and examples are compiled with; no user of the library sees it.
add_library(joinery_dev INTERFACE)
target_compile_options(joinery_dev INTERFACE -Wall -Wextra -Wpedantic -Wconversion -Wshadow
  $<$<BOOL:${JOINERY_WERROR}>:-Werror>)
# doctest 2.4.9 uses __COUNTER__ and includes <ciso646>, and clang warns of both.
target_compile_options(joinery_dev INTERFACE
  "$<$<CXX_COMPILER_ID:Clang>:-Wno-c2y-extensions;-Wno-#warnings>")
if(JOINERY_SANITIZE)
  # Null pointers that are followed end a program anyway; to look at each is a tenth of the code.
  set(joinery_sanitize -fsanitize=${JOINERY_SANITIZE} -fno-sanitize=null
    -fno-sanitize-recover=all -fno-omit-frame-pointer)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND JOINERY_CI AND JOINERY_SANITIZE MATCHES "address")
    # This builds in 0.7 of the time and runs in half. Only targets that read hostile bytes add
    # UBSan, as traps (SIGILL).
    set(joinery_sanitize -fsanitize=address -fno-omit-frame-pointer
      -fsanitize-address-use-after-return=never
      "-fsanitize-ignorelist=${CMAKE_CURRENT_LIST_DIR}/unsanitized_ci.txt")
    set(joinery_ci_ubsan -fsanitize=undefined -fno-sanitize=null -fsanitize-trap=undefined)
  elseif(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    list(APPEND joinery_sanitize "-fsanitize-ignorelist=${CMAKE_CURRENT_LIST_DIR}/unsanitized.txt")
    # Most of UBSan's checks are of alignment, and a trap (SIGILL) is far less code than a report.
    if(JOINERY_SANITIZE MATCHES "undefined")
      list(APPEND joinery_sanitize -fsanitize-trap=alignment)
    endif()
  elseif(JOINERY_SANITIZE MATCHES "thread")
    list(APPEND joinery_sanitize -Wno-tsan) # Asio has fences
  endif()
  target_compile_options(joinery_dev INTERFACE ${joinery_sanitize})
  target_link_options(joinery_dev INTERFACE ${joinery_sanitize})
endif()
target_compile_definitions(joinery_dev INTERFACE JOINERY_CASES_DIVISOR=${JOINERY_CASES_DIVISOR})

# g++ compiles sooner if it collects no garbage below 1.5 GB.
target_compile_options(joinery_dev INTERFACE
  $<$<AND:$<BOOL:${JOINERY_TESTS}>,$<CXX_COMPILER_ID:GNU>>:--param=ggc-min-heapsize=1500000>)

# Unoptimised programs have a section for each of their many functions, which slows GNU ld most.
if(JOINERY_TESTS)
  include(CheckLinkerFlag)
  check_linker_flag(CXX -fuse-ld=lld JOINERY_HAS_LLD)
  if(JOINERY_HAS_LLD)
    target_link_options(joinery_dev INTERFACE -fuse-ld=lld)
  endif()
endif()

set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_CXX_COMPILER_LAUNCHER)
  find_program(JOINERY_CCACHE ccache)
  mark_as_advanced(JOINERY_CCACHE)
  if(JOINERY_CCACHE AND JOINERY_TESTS AND NOT CMAKE_CXX_FLAGS MATCHES "coverage") # gcov needs paths
    set(CMAKE_CXX_COMPILER_LAUNCHER "${PROJECT_SOURCE_DIR}/scripts/cached")
  elseif(JOINERY_CCACHE)
    set(CMAKE_CXX_COMPILER_LAUNCHER "${JOINERY_CCACHE}")
  endif()
endif()

# For tests/checkout.hpp.
if(JOINERY_TESTS)
  file(CONFIGURE OUTPUT "${PROJECT_BINARY_DIR}/checkout.cpp" @ONLY CONTENT [[
namespace joinery_test {
const char* linked_checkout() { return R"(@PROJECT_SOURCE_DIR@)"; }
}
]])
  add_library(joinery_checkout STATIC "${PROJECT_BINARY_DIR}/checkout.cpp")
  target_compile_definitions(joinery_checkout INTERFACE JOINERY_LINKED_CHECKOUT)
  target_link_libraries(joinery_dev INTERFACE joinery_checkout)
endif()

# joinery_skip(<test> <reason>): stands in for a test that lacks a library or a tool.
function(joinery_skip test reason)
  string(REPLACE ";" ", " reason "${reason}")
  string(REGEX REPLACE "[.].*" "" label "${test}")
  add_test(NAME ${test} COMMAND "${CMAKE_COMMAND}" -E echo "SKIPPED: ${reason}")
  set_tests_properties(${test} PROPERTIES LABELS ${label} SKIP_REGULAR_EXPRESSION "SKIPPED: ")
endfunction()
