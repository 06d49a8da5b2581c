# SPDX-License-Identifier: Apache-2.0
# A sample of the tests, built for another platform and run there. This is a project of its own,
# since the packages that the main one finds are this machine's.
#   cmake -S tests/portable -B build/portable-arm64 -G Ninja -DPLATFORM=arm64
cmake_minimum_required(VERSION 4.4)
cmake_path(SET root NORMALIZE "${CMAKE_CURRENT_SOURCE_DIR}/../..")
string(REGEX REPLACE "/$" "" root "${root}")
include(platforms.cmake)
project(joinery_portable NONE)
enable_testing()

function(skip name reason)
  add_test(NAME ${PLATFORM}.${name}
    COMMAND "${CMAKE_COMMAND}" -E echo "SKIPPED: it needs ${reason}, see scripts/setup")
  set_tests_properties(${PLATFORM}.${name} PROPERTIES SKIP_REGULAR_EXPRESSION "SKIPPED: ")
endfunction()

# run(<name> <command>...)
function(run name)
  add_test(NAME ${PLATFORM}.${name} COMMAND ${ARGN})
  set_tests_properties(${PLATFORM}.${name} PROPERTIES TIMEOUT 900 PROCESSORS 2 SKIP_RETURN_CODE 77
    FAIL_REGULAR_EXPRESSION "test cases: +0 \\|")
  if(WIN32) # two runs of Wine race to create its prefix and its server's folder
    set_tests_properties(${PLATFORM}.${name} PROPERTIES RESOURCE_LOCK wine)
  endif()
endfunction()

# test_program(<name> <file in tests/>...): the files are one unit, which compiles soonest.
function(test_program name)
  list(TRANSFORM ARGN PREPEND "${root}/tests/")
  add_executable(${name} ${ARGN} $<TARGET_OBJECTS:main>)
  set_target_properties(${name} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
  target_compile_definitions(${name} PRIVATE JOINERY_CASES_DIVISOR=100)
  target_link_options(${name} PRIVATE ${test_link_options})
  run(${name} ${emulator} $<TARGET_FILE:${name}>)
endfunction()

file(WRITE "${CMAKE_BINARY_DIR}/probe.cpp" "#include <string>\nint main() {}\n")
execute_process(COMMAND ${CMAKE_CXX_COMPILER} ${flags} probe.cpp -o probe
  WORKING_DIRECTORY "${CMAKE_BINARY_DIR}" RESULT_VARIABLE cannot_compile)
if(cannot_compile)
  skip(all "a compiler for ${PLATFORM}")
  return()
endif()
foreach(program IN LISTS needs)
  find_program(path_of_${program} ${program} NO_CACHE)
  if(NOT path_of_${program})
    skip(all ${program})
    return()
  endif()
endforeach()

list(JOIN flags " " CMAKE_CXX_FLAGS)
enable_language(CXX)
add_compile_options($<$<COMPILE_LANGUAGE:CXX>:-std=c++23> ${optimisation})

# Links to the libraries alone, since this machine's system headers lie beside them.
set(libraries "${CMAKE_BINARY_DIR}/libraries")
file(MAKE_DIRECTORY "${libraries}")
foreach(name asio boost cereal doctest xxhash.h)
  find_file(${name}_at ${name} PATHS /usr/local/include /usr/include NO_DEFAULT_PATH REQUIRED)
  file(CREATE_LINK "${${name}_at}" "${libraries}/${name}" SYMBOLIC)
endforeach()
include_directories("${root}/include" "${root}/tests")
include_directories(SYSTEM "${libraries}")

add_library(main OBJECT "${root}/tests/main.cpp")
file(GLOB golden CONFIGURE_DEPENDS RELATIVE "${root}/tests" "${root}/tests/golden/*.cpp")
list(FILTER golden EXCLUDE REGEX "/write[.]cpp$|_test[.]cpp$")
test_program(golden ${golden})
add_library(golden_cases OBJECT
  "${root}/tests/golden/golden_test.cpp" "${root}/tests/golden/attack_test.cpp"
  "${root}/tests/golden/sync_test.cpp")
target_compile_definitions(golden_cases PRIVATE JOINERY_CASES_DIVISOR=100)
target_link_libraries(golden PRIVATE golden_cases)

test_program(plain_structs crdt/maps/plain_struct_test.cpp)

if(core IN_LIST parts)
  test_program(laws crdt/laws/laws_counters_test.cpp crdt/laws/laws_sets_test.cpp
    crdt/laws/laws_registers_test.cpp)
  foreach(name 08_two_engines 09_merkle_sets 19_gossiped_checkpoints)
    add_executable(${name} "${root}/examples/${name}.cpp")
    run(${name} ${emulator} $<TARGET_FILE:${name}>)
  endforeach()
endif()

if(sync_client IN_LIST parts)
  add_executable(sync_client sync_client.cpp)
  set_target_properties(sync_client PROPERTIES SUFFIX .mjs)
  target_link_options(sync_client PRIVATE --no-entry -sEXPORTED_RUNTIME_METHODS=HEAPU8)
  set(example "${root}/examples/27_offline_list")
  add_custom_command(OUTPUT native_list DEPFILE native_list.d VERBATIM
    COMMAND g++ -std=c++23 -pthread "-I${root}/include" -isystem "${root}/build/sources/cpp-httplib"
      -MD -MF native_list.d "${example}.cpp" -o native_list)
  add_custom_target(native ALL DEPENDS native_list)
  run(sync_client python3 -B "${example}.py" "${CMAKE_BINARY_DIR}/native_list"
    ${emulator} "${CMAKE_CURRENT_SOURCE_DIR}/sync_client.mjs" $<TARGET_FILE:sync_client>)
  find_program(JOINERY_CHROMIUM NAMES chromium google-chrome)
  if(JOINERY_CHROMIUM)
    run(sync_page python3 -B "${example}.py" "${CMAKE_BINARY_DIR}/native_list" python3 -B
      "${CMAKE_CURRENT_SOURCE_DIR}/sync_page.py" "${JOINERY_CHROMIUM}" $<TARGET_FILE:sync_client>)
  else()
    skip(sync_page chromium)
  endif()
endif()

if(posix IN_LIST parts)
  include(posix.cmake)
endif()
