# SPDX-License-Identifier: Apache-2.0
# joinery::compiled: what does not depend on a program's types, as static libraries. The build and
# the installed package both read this file, so they get the compiler and flags of the program.
# None is built unless something links it.
if(TARGET joinery::compiled OR NOT CMAKE_CXX_COMPILER_LOADED)
  return()
endif()

# Options and definitions that are added to this target reach all archives.
if(NOT TARGET joinery_compiled_options)
  add_library(joinery_compiled_options INTERFACE)
endif()

# The public targets are imported ones, so that a library that links one can be exported.
add_library(joinery::compiled INTERFACE IMPORTED ${joinery_scope})
set(joinery_compiled_targets compiled)

# joinery_archive(<name> <target>...): joinery::compiled_<name>, of <joinery/compiled/<name>.ipp>.
function(joinery_archive name)
  set(public joinery::compiled_${name})
  set(archive joinery_compiled_${name})
  set(joinery_compiled_targets ${joinery_compiled_targets} compiled_${name} PARENT_SCOPE)
  add_library(${public} INTERFACE IMPORTED ${joinery_scope})
  target_compile_definitions(${public} INTERFACE JOINERY_COMPILED)
  target_link_libraries(${public} INTERFACE ${ARGN})
  foreach(needed IN LISTS ARGN)
    get_property(error TARGET ${needed} PROPERTY JOINERY_ERROR)
    if(error)
      set_property(TARGET ${public} PROPERTY JOINERY_ERROR "${error}")
      return()
    endif()
  endforeach()

  if(NOT TARGET ${archive}) # another directory may have found the package too
    set(source "${CMAKE_CURRENT_BINARY_DIR}/joinery_compiled/${name}.cpp")
    file(CONFIGURE OUTPUT "${source}" CONTENT "#include <joinery/compiled/${name}.ipp>\n")
    add_library(${archive} STATIC EXCLUDE_FROM_ALL "${source}")
    set_target_properties(${archive} PROPERTIES
      POSITION_INDEPENDENT_CODE ON CXX_SCAN_FOR_MODULES OFF)
    target_compile_definitions(${archive} PRIVATE JOINERY_COMPILED)
    target_link_libraries(${archive} PRIVATE ${ARGN} joinery_compiled_options)
  endif()
  target_link_libraries(${public} INTERFACE ${archive})
  target_link_libraries(joinery::compiled INTERFACE ${public})
endfunction()

joinery_archive(gossip joinery::gossip)
joinery_archive(stream joinery::stream joinery::compiled_gossip)
joinery_archive(checkpointer joinery::stream joinery::compiled_gossip)
joinery_archive(shards joinery::shards joinery::compiled_gossip)
if(UNIX)
  joinery_archive(connectors joinery::stream joinery::iconv)
endif()
joinery_archive(host joinery::asio joinery::compiled_gossip)
joinery_archive(tools joinery::compiled_host joinery::compiled_shards)
