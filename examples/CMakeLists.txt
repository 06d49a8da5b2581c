# SPDX-License-Identifier: Apache-2.0

# joinery_use_compiled(<target> <archive>...): links joinery::compiled_<archive>, so a demo builds
# only what it needs. Among the tests, which build all archives, it shares their precompiled header.
function(joinery_use_compiled target)
  if(JOINERY_TESTS)
    joinery_precompile(${target})
  else()
    list(TRANSFORM ARGN PREPEND joinery::compiled_ OUTPUT_VARIABLE archives)
    target_link_libraries(${target} PRIVATE ${archives})
  endif()
endfunction()
if(NOT JOINERY_TESTS AND NOT JOINERY_BENCH) # the demos start much sooner
  target_compile_options(joinery_compiled_options INTERFACE $<$<CONFIG:Release>:-O1>)
endif()

# joinery_example_libraries(<variable> <source>): the targets that its includes need.
function(joinery_example_libraries variable source)
  file(STRINGS "${source}" includes REGEX "^#include <")
  set(libraries "")
  if(includes MATCHES "<(asio|joinery/extras/)")
    list(APPEND libraries joinery::asio)
  endif()
  foreach(adapter IN LISTS joinery_adapters)
    if(includes MATCHES "<joinery/extras/${adapter}/")
      list(APPEND libraries joinery::${adapter})
    endif()
  endforeach()
  if(includes MATCHES "<asio/ssl")
    list(APPEND libraries joinery_tls)
  endif()
  if(includes MATCHES "<httplib")
    list(APPEND libraries joinery_httplib)
  endif()
  if(includes MATCHES "<librdkafka/")
    list(APPEND libraries joinery_kafka_cpp)
  endif()
  set(${variable} ${libraries} PARENT_SCOPE)
endfunction()

# joinery_linked_example(<target> <program>): for an example that a test's program has compiled.
function(joinery_linked_example target program)
  add_custom_target(${target} ALL COMMAND "${CMAKE_COMMAND}" -E create_symlink
    "$<TARGET_FILE:${program}>" "${CMAKE_CURRENT_BINARY_DIR}/${target}")
  add_dependencies(${target} ${program})
endfunction()

# joinery_live_example(<target> <source>): a program with a live job. Tests that have
# joinery_live_windows have compiled it already, and only need a link of its name.
function(joinery_live_example target source)
  if(TARGET joinery_live_windows)
    joinery_linked_example(${target} joinery_live_windows)
  else()
    add_executable(${target} "${source}")
    target_link_libraries(${target} PRIVATE
      joinery::joinery joinery_dev joinery::asio joinery::sqlite joinery::zlib)
    target_compile_options(${target} PRIVATE $<$<CONFIG:Release>:-O1>) # compiles much sooner
    joinery_use_compiled(${target} connectors host stream)
  endif()
endfunction()

# joinery_tutorial(<example> <page> [<tool>]): its test runs the commands of the page.
function(joinery_tutorial name page)
  foreach(tool python3 ${ARGN})
    find_program(path_of_${tool} ${tool} NO_CACHE)
    if(NOT path_of_${tool})
      joinery_skip(examples.${name} "it needs ${tool}")
      return()
    endif()
  endforeach()
  add_test(NAME examples.${name}
    COMMAND "${path_of_python3}" "${PROJECT_SOURCE_DIR}/tests/docs/tutorial.py"
      "${PROJECT_SOURCE_DIR}/${page}" $<TARGET_FILE:joinery_example_${name}>)
  set_tests_properties(examples.${name} PROPERTIES LABELS examples TIMEOUT 300)
endfunction()
set(tutorial_of_08_two_engines docs/core/first-steps.md)
set(tutorial_of_19_gossiped_checkpoints docs/core/checkpoint-crdt.md)
set(tutorial_of_21_guest_list docs/extras/first-service.md curl)
set(tutorial_of_22_sales_job docs/extras/first-job.md sqlite3)
set(tutorial_of_23_checkpointer docs/checkpointer/tutorial.md)

# joinery_python_test(<example>): its test is <example>.py, called with the program, and for 24_rooms
# with a browser.
function(joinery_python_test name)
  find_package(Python3 3.10 COMPONENTS Interpreter)
  if(NOT Python3_FOUND)
    joinery_skip(examples.${name} "it needs Python 3.10")
    return()
  endif()
  set(browser "")
  if(name STREQUAL "24_rooms")
    find_program(JOINERY_CHROMIUM NAMES chromium google-chrome)
    mark_as_advanced(JOINERY_CHROMIUM)
    if(NOT JOINERY_CHROMIUM)
      joinery_skip(examples.${name} "it needs chromium")
      return()
    endif()
    set(browser "${JOINERY_CHROMIUM}")
  endif()
  add_test(NAME examples.${name}
    COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/${name}.py"
      $<TARGET_FILE:joinery_example_${name}> ${browser})
  set_tests_properties(examples.${name} PROPERTIES LABELS examples TIMEOUT 300)
endfunction()

# Each NN_name.cpp is one program and one test. With NN_name.sh or NN_name.py beside it, the test is
# the script, called with the program.
file(GLOB sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/[0-9][0-9]_*.cpp")
if(JOINERY_TESTS AND (JOINERY_CI OR NOT JOINERY_ALL_TESTS)) # the README and the tutorials
  set(only_tutorials ON)
  if(JOINERY_SLOW_TESTS)
    list(FILTER sources INCLUDE REGEX "/(00|08|21|22|23|27)_[^/]*$")
  else()
    list(FILTER sources INCLUDE REGEX "/(00|08|23)_[^/]*$")
  endif()
endif()
list(FILTER sources EXCLUDE REGEX "/(14|25)_[^/]*$") # see below
find_program(JOINERY_REDIS_SERVER redis-server)
foreach(source IN LISTS sources)
  cmake_path(GET source STEM name)
  joinery_example_libraries(libraries "${source}")
  joinery_missing(missing ${libraries})
  if(missing)
    joinery_skip(examples.${name} "it needs ${missing}")
    continue()
  endif()
  set(program joinery_example_${name})
  add_executable(${program} "${source}")
  target_link_libraries(${program} PRIVATE joinery::joinery joinery::testing joinery_dev
    ${libraries})
  joinery_precompile(${program})
  if(JOINERY_TESTS) # to optimise them takes longer than to run them
    target_compile_options(${program} PRIVATE -O0)
  endif()
  if(joinery_kafka_cpp IN_LIST libraries)
    continue() # it needs a broker: tests/extras has one
  endif()
  if(joinery::redis IN_LIST libraries AND NOT JOINERY_REDIS_SERVER)
    joinery_skip(examples.${name} "it needs redis-server")
    continue()
  endif()
  if(DEFINED tutorial_of_${name})
    joinery_tutorial(${name} ${tutorial_of_${name}})
    continue()
  endif()
  if(EXISTS "${CMAKE_CURRENT_SOURCE_DIR}/${name}.py")
    joinery_python_test(${name})
    continue()
  endif()
  set(script "${CMAKE_CURRENT_SOURCE_DIR}/${name}.sh")
  if(EXISTS "${script}")
    add_test(NAME examples.${name} COMMAND bash "${script}" $<TARGET_FILE:${program}>)
    set_tests_properties(examples.${name} PROPERTIES RESOURCE_LOCK example_ports)
  else()
    add_test(NAME examples.${name} COMMAND ${program})
  endif()
  set_tests_properties(examples.${name} PROPERTIES LABELS examples TIMEOUT 300)
endforeach()
set_tests_properties(examples.00_cart PROPERTIES PASS_REGULAR_EXPRESSION "^2 items, 7 visits\n$")

if(JOINERY_CI) # tests/extras/runs kills its workers
  add_subdirectory(processor)
  return()
elseif(only_tutorials AND NOT JOINERY_BROKER)
  return()
endif()

joinery_missing(missing joinery::asio joinery::sqlite joinery::zlib)
if(missing)
  joinery_skip(examples.live "it needs ${missing}")
elseif(NOT JOINERY_SANITIZE)
  joinery_live_example(joinery_example_14_log_analytics 14_log_analytics.cpp)
  add_test(NAME examples.14_log_analytics
    COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/14_log_analytics.sh"
      "${CMAKE_CURRENT_BINARY_DIR}/joinery_example_14_log_analytics")
  set_tests_properties(examples.14_log_analytics PROPERTIES LABELS examples TIMEOUT 300)
  if(NOT only_tutorials)
    add_subdirectory(demos/live live)
  endif()
endif()

add_executable(joinery_example_04_one_unit 04_one_unit/main.cpp 04_one_unit/state.cpp)
target_link_libraries(joinery_example_04_one_unit PRIVATE joinery::joinery joinery_dev)
joinery_use_compiled(joinery_example_04_one_unit gossip)
add_test(NAME examples.04_one_unit COMMAND joinery_example_04_one_unit)
set_tests_properties(examples.04_one_unit PROPERTIES LABELS examples TIMEOUT 60)

# The cluster is paced by the clock, which sanitizers slow: where they are, it is built on demand.
if(JOINERY_SANITIZE)
  add_subdirectory(demos/cluster cluster EXCLUDE_FROM_ALL)
else()
  add_subdirectory(demos/cluster cluster)
  add_subdirectory(nexmark)
  add_subdirectory(processor)
  include(demos/checkpoints/sessions.cmake)
  include(demos/checkpoints/totals.cmake)
  add_subdirectory(service)
  add_subdirectory(demos/shards shards)
endif()

# Off by default: it needs a broker, nats-server. See scripts/test --broker.
option(JOINERY_BROKER "Build the example over a broker" OFF)
if(JOINERY_BROKER)
  add_subdirectory(demos/broker broker)
endif()
