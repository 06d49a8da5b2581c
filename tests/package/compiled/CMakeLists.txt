# SPDX-License-Identifier: Apache-2.0
# A part of the consumer that uses the compiled library.
if(WAY STREQUAL "find_package") # a second time, and in another directory
  find_package(joinery REQUIRED COMPONENTS compiled compiled_gossip compiled_checkpointer)
endif()

# A shared library that is installed for others.
add_library(visits SHARED visits.cpp)
target_link_libraries(visits PRIVATE joinery::compiled_gossip PUBLIC joinery::gossip)
target_link_options(visits PRIVATE LINKER:--no-undefined)
target_link_libraries(app INTERFACE joinery::compiled)
install(TARGETS visits EXPORT app-targets)

if(NOT WAY STREQUAL "find_package") # one way is enough to build archives
  set_target_properties(visits PROPERTIES EXCLUDE_FROM_ALL ON)
  return()
endif()

# A header-only unit goes on with an engine that the library has made.
add_executable(both_modes both_modes.cpp)
target_link_libraries(both_modes PRIVATE visits)
add_custom_command(TARGET both_modes POST_BUILD COMMAND both_modes)

joinery_add_job(job $<TARGET_OBJECTS:visits>)
set_target_properties(job PROPERTIES LINKER_LANGUAGE CXX)
target_link_libraries(job PRIVATE joinery::compiled_gossip)
target_link_options(job PRIVATE LINKER:--no-undefined)

if(joinery_asio_FOUND)
  add_executable(first "${SOURCE}/examples/01_shared_struct.cpp")
  target_link_libraries(first PRIVATE joinery::compiled_host)
  add_custom_command(TARGET first POST_BUILD
    COMMAND sh "${SOURCE}/examples/01_shared_struct.sh" $<TARGET_FILE:first>)
endif()
