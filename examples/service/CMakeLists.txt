# SPDX-License-Identifier: Apache-2.0
joinery_missing(missing joinery::asio joinery::sodium joinery_httplib)
if(missing)
  joinery_skip(examples.service "it needs ${missing}")
  file(GLOB sources RELATIVE "${PROJECT_SOURCE_DIR}" "${CMAKE_CURRENT_SOURCE_DIR}/*.[ch]pp")
  set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT ${sources})
  return()
endif()

add_executable(service main.cpp)
joinery_use_compiled(service host)
# For the soak test: optimised, and with sessions that expire many times while it runs.
add_executable(service_soak EXCLUDE_FROM_ALL main.cpp)
target_compile_definitions(service_soak PRIVATE SERVICE_SESSION_SECONDS=15)
foreach(program service service_soak)
  target_link_libraries(${program} PRIVATE
    joinery::joinery joinery::asio joinery::sodium joinery_httplib joinery_dev)
  if(joinery_redis_FOUND)
    target_link_libraries(${program} PRIVATE joinery::redis)
    target_compile_definitions(${program} PRIVATE SERVICE_WITH_REDIS)
  endif()
  if(joinery_postgres_FOUND)
    target_link_libraries(${program} PRIVATE joinery::postgres)
    target_compile_definitions(${program} PRIVATE SERVICE_WITH_POSTGRES)
  endif()
endforeach()
if(NOT joinery_redis_FOUND)
  set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT examples/service/lock_routes.hpp
    examples/service/queue_routes.hpp examples/service/redis_stores.hpp)
endif()
if(NOT JOINERY_TESTS)
  return()
endif()
target_compile_options(service PRIVATE -O0) # to optimise it takes longer than to test it

find_package(Python3 3.15 COMPONENTS Interpreter)
find_program(JOINERY_REDIS_SERVER redis-server)
find_program(JOINERY_CURL_PROGRAM curl)
mark_as_advanced(JOINERY_REDIS_SERVER JOINERY_CURL_PROGRAM)
if(Python3_FOUND AND joinery_redis_FOUND AND JOINERY_REDIS_SERVER AND JOINERY_CURL_PROGRAM)
  add_test(NAME examples.service_stores COMMAND "${Python3_EXECUTABLE}" -B
    "${CMAKE_CURRENT_SOURCE_DIR}/test/stores.py" "$<TARGET_FILE:service>" "${JOINERY_REDIS_SERVER}"
    "$<$<BOOL:${joinery_postgres_FOUND}>:postgres>")
  set_tests_properties(examples.service_stores PROPERTIES LABELS examples TIMEOUT 600)
else()
  joinery_skip(examples.service_stores "it needs Python, curl, hiredis and redis-server")
endif()

find_program(JOINERY_WRK wrk)
find_program(JOINERY_TCPDUMP tcpdump PATHS /usr/sbin)
mark_as_advanced(JOINERY_WRK JOINERY_TCPDUMP)
set(no_network ON)
if(Python3_FOUND)
  execute_process(COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/test/network.py"
    RESULT_VARIABLE no_network OUTPUT_QUIET ERROR_QUIET TIMEOUT 60)
endif()
if(no_network OR NOT JOINERY_WRK OR NOT JOINERY_TCPDUMP)
  joinery_skip(examples.service
    "it needs the right to make network namespaces, Python, iproute2, nftables, tcpdump and wrk")
  return()
endif()
add_test(NAME examples.service COMMAND "${Python3_EXECUTABLE}" -B
  "${CMAKE_CURRENT_SOURCE_DIR}/test/run.py" "$<TARGET_FILE:service>")
set_tests_properties(examples.service PROPERTIES LABELS examples TIMEOUT 600)
