# SPDX-License-Identifier: Apache-2.0
# Copy this file beside the checkout and the programs of the tutorials. It builds those that are
# there. The first build also compiles the library and its headers; later ones only your file.
cmake_minimum_required(VERSION 4.4)
project(tutorials LANGUAGES CXX)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

add_subdirectory(joinery)

set(CMAKE_RUNTIME_OUTPUT_DIRECTORY "${PROJECT_SOURCE_DIR}") # where the tutorials run them
file(GLOB sources CONFIGURE_DEPENDS RELATIVE "${PROJECT_SOURCE_DIR}" *.cpp clicks/*.cpp)

if("carts.cpp" IN_LIST sources)
  add_executable(carts carts.cpp)
  target_link_libraries(carts PRIVATE joinery::precompiled joinery::compiled_gossip)
endif()

if("guests.cpp" IN_LIST sources OR "clicks/main.cpp" IN_LIST sources)
  find_package(PkgConfig REQUIRED)
  pkg_check_modules(httplib REQUIRED IMPORTED_TARGET cpp-httplib)
endif()

if("guests.cpp" IN_LIST sources)
  add_executable(guests guests.cpp)
  target_link_libraries(guests PRIVATE
    joinery::precompiled joinery::compiled_host PkgConfig::httplib)
endif()

if("sales.cpp" IN_LIST sources)
  add_executable(sales sales.cpp)
  target_link_libraries(sales PRIVATE
    joinery::precompiled_stream joinery::compiled_stream joinery::compiled_connectors
    joinery::compiled_host joinery::sqlite joinery::zlib)
endif()

if("worker.cpp" IN_LIST sources)
  add_executable(worker worker.cpp)
  target_link_libraries(worker PRIVATE
    joinery::precompiled_checkpointer joinery::compiled_checkpointer joinery::compiled_host
    joinery::sqlite)
endif()

if("clicks/main.cpp" IN_LIST sources)
  add_executable(totals clicks/main.cpp)
  target_link_libraries(totals PRIVATE
    joinery::precompiled_checkpointer joinery::compiled_checkpointer joinery::compiled_connectors
    joinery::compiled_host joinery::sqlite joinery::zlib PkgConfig::httplib)
  add_executable(totals_test clicks/job_test.cpp)
  target_link_libraries(totals_test PRIVATE joinery::joinery joinery::compiled_checkpointer)
endif()
