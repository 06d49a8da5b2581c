# SPDX-License-Identifier: Apache-2.0

# joinery_forward_headers(<folder>): writes <folder>/joinery/..., each of which includes its header.
# A link would need a privilege on Windows, and copies would defeat #pragma once.
function(joinery_forward_headers folder)
  set(root "${PROJECT_SOURCE_DIR}/include")
  file(GLOB_RECURSE headers RELATIVE "${root}" "${root}/*.hpp" "${root}/*.ipp" "${root}/*.h")
  list(FILTER headers EXCLUDE REGEX "^joinery/")
  foreach(header IN LISTS headers)
    file(CONFIGURE OUTPUT "${folder}/joinery/${header}" CONTENT "#include \"@root@/@header@\"\n")
  endforeach()
endfunction()

# Users include <joinery/crdt/or_set.hpp>, and get a folder that has nothing but joinery/.
set(joinery_forwarding "${PROJECT_BINARY_DIR}/forwarding")
set(joinery_folders "${joinery_forwarding}")
set(joinery_system SYSTEM)
if(PROJECT_IS_TOP_LEVEL)
  # Joinery's own build wants warnings, and its tests include <crdt/or_set.hpp>. The links in
  # include/joinery serve its examples, so that checkouts share their objects in ccache. On Windows,
  # Git checks those links out as text files.
  set(joinery_system "")
  if(IS_DIRECTORY "${PROJECT_SOURCE_DIR}/include/joinery/crdt")
    set(joinery_folders "")
  endif()
  list(APPEND joinery_folders "${PROJECT_SOURCE_DIR}/include")
endif()
if(joinery_forwarding IN_LIST joinery_folders)
  joinery_forward_headers("${joinery_forwarding}")
endif()

# joinery_module(<name> <target>...)
# Declares the header-only target joinery::<name>, which links the targets. Its headers are the
# folder include/<name> and the umbrella <name>.hpp; those below detail/ are installed with the
# others but are not public.
function(joinery_module name)
  set(root "${PROJECT_SOURCE_DIR}/include")
  file(GLOB headers RELATIVE "${root}" "${root}/${name}.hpp" "${root}/${name}_version.hpp")
  if(NOT name STREQUAL "joinery") # that folder has links to the others
    file(GLOB_RECURSE inside CONFIGURE_DEPENDS RELATIVE "${root}"
      "${root}/${name}/*.hpp" "${root}/${name}/*.ipp" "${root}/${name}/*.h")
    list(APPEND headers ${inside})
  endif()
  set(target joinery_${name})
  add_library(${target} INTERFACE)
  add_library(joinery::${name} ALIAS ${target})
  set_target_properties(${target} PROPERTIES EXPORT_NAME ${name})
  target_compile_features(${target} INTERFACE cxx_std_23)
  target_link_libraries(${target} INTERFACE ${ARGN})
  target_include_directories(${target} ${joinery_system} INTERFACE
    "$<BUILD_INTERFACE:${joinery_folders}>" "$<INSTALL_INTERFACE:include>")
  set_property(GLOBAL APPEND PROPERTY JOINERY_HEADERS ${headers})
  set_property(GLOBAL APPEND PROPERTY JOINERY_TARGETS ${target})
endfunction()
