# SPDX-License-Identifier: Apache-2.0
# An application with one program for each of the TARGETS, which links nothing else.
cmake_minimum_required(VERSION 4.4)
project(libraries LANGUAGES CXX)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

if(OWN_ZLIB) # as a package manager or a subdirectory provides it
  add_library(ZLIB::ZLIB INTERFACE IMPORTED)
  target_link_libraries(ZLIB::ZLIB INTERFACE z)
endif()
if(SOURCE)
  add_subdirectory("${SOURCE}" joinery)
else()
  find_package(joinery REQUIRED ${COMPONENTS})
  find_package(joinery REQUIRED) # as a second library of the application would
endif()
if(NOT OWN_ZLIB)
  add_library(ZLIB::ZLIB INTERFACE IMPORTED) # Joinery has left the name free
endif()
message(STATUS "postgres is found: ${joinery_postgres_FOUND}")

foreach(name IN LISTS TARGETS)
  string(TOUPPER "USES_${name}" macro)
  add_executable(uses_${name} uses.cpp)
  target_compile_definitions(uses_${name} PRIVATE ${macro})
  target_link_libraries(uses_${name} PRIVATE joinery::${name})
  add_custom_command(TARGET uses_${name} POST_BUILD COMMAND uses_${name})
endforeach()

# A library that links one of them can be installed for others.
add_library(app INTERFACE)
target_link_libraries(app INTERFACE joinery::postgres)
install(TARGETS app EXPORT app-targets)
install(EXPORT app-targets NAMESPACE app:: DESTINATION share/cmake/app)
