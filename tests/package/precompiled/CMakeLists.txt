# SPDX-License-Identifier: Apache-2.0
# A program with all precompiled headers, a C source, and flags and macros of its own.
cmake_minimum_required(VERSION 4.4)
project(precompiled LANGUAGES C CXX)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

find_package(joinery REQUIRED COMPONENTS precompiled precompiled_checkpointer precompiled_stream)

add_executable(counter counter.cpp amount.c)
target_link_libraries(counter PRIVATE
  joinery::precompiled joinery::precompiled_checkpointer joinery::precompiled_stream)
if(joinery_asio_FOUND)
  target_link_libraries(counter PRIVATE joinery::asio)
endif()
target_compile_options(counter PRIVATE -fPIC -funsigned-char -Wall -Wextra -Werror)
# No archive is linked: headers that a program does not use must not need one.
target_compile_definitions(counter PRIVATE JOINERY_COMPILED)

# The compiler names each header that it reads for this file.
set_source_files_properties(counter.cpp PROPERTIES COMPILE_OPTIONS -H)
