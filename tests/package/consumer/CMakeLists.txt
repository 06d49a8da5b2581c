# SPDX-License-Identifier: Apache-2.0
# An application that has Joinery in the way WAY, and habits that get in the way of a library.
cmake_minimum_required(VERSION 4.4)
project(consumer LANGUAGES CXX)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

# Many have a module of this name, which defines something else.
list(PREPEND CMAKE_MODULE_PATH "${CMAKE_CURRENT_LIST_DIR}/own")
set(modules "${CMAKE_MODULE_PATH}")
if(WAY STREQUAL "find_package")
  find_package(joinery REQUIRED COMPONENTS crdt shards)
elseif(WAY STREQUAL "add_subdirectory")
  # It has cereal as a target of its own, and no package of it.
  add_library(cereal::cereal INTERFACE IMPORTED GLOBAL)
  set(CMAKE_DISABLE_FIND_PACKAGE_cereal ON)
  set(JOINERY_INSTALL ON)
  add_subdirectory("${SOURCE}" joinery)
else()
  include(FetchContent)
  FetchContent_Declare(joinery GIT_REPOSITORY "${REPOSITORY}" GIT_TAG main)
  set(JOINERY_INSTALL ON)
  FetchContent_MakeAvailable(joinery)
endif()
if(NOT CMAKE_MODULE_PATH STREQUAL modules)
  message(FATAL_ERROR "Joinery has changed the application's CMAKE_MODULE_PATH")
endif()
foreach(inner joinery_dev joinery_test_main)
  if(TARGET ${inner})
    message(FATAL_ERROR "${inner} reached a consumer")
  endif()
endforeach()

# Not in strict C++23, but in gnu++23, as CMake has it unless told otherwise.
add_executable(consumer consumer.cpp)
target_include_directories(consumer PRIVATE "${CMAKE_CURRENT_LIST_DIR}/own")
target_compile_options(consumer PRIVATE -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror)
target_link_libraries(consumer PRIVATE joinery::crdt)

# Joinery claims no include path but <joinery/...>.
file(CONFIGURE OUTPUT paths.cpp CONTENT [[
#if __has_include(<crdt/or_set.hpp>)
#error "Joinery's folders are on the application's include path"
#endif
]])
target_sources(consumer PRIVATE "${CMAKE_CURRENT_BINARY_DIR}/paths.cpp")

# A library that links Joinery, and is installed for others.
add_library(app INTERFACE)
target_link_libraries(app INTERFACE joinery::crdt)
install(TARGETS app EXPORT app-targets)
install(EXPORT app-targets NAMESPACE app:: DESTINATION share/cmake/app)

add_subdirectory(../compiled compiled)
