# SPDX-License-Identifier: Apache-2.0

# joinery_forward_headers(<folder>): writes <folder>/joinery/..., each of which includes its header.
# Copies would defeat #pragma once in a program that also uses the short paths.
function(joinery_forward_headers folder)
  set(root "${PROJECT_SOURCE_DIR}/include")
  file(GLOB_RECURSE headers RELATIVE "${root}" "${root}/*.hpp" "${root}/*.ipp" "${root}/*.h")
  list(FILTER headers EXCLUDE REGEX "^joinery/")
  foreach(header IN LISTS headers)
    file(CONFIGURE OUTPUT "${folder}/joinery/${header}" CONTENT "#include \"@root@/@header@\"\n")
  endforeach()
endfunction()

# Users include <joinery/crdt/or_set.hpp>. The short <crdt/or_set.hpp> is searched after all other
# folders, so that an application's own stream.hpp comes first. Joinery's own build searches the
# short paths first, as warnings are silent in folders that are searched last, and for others in all.
set(joinery_root "${PROJECT_BINARY_DIR}/include")
file(MAKE_DIRECTORY "${joinery_root}")
# On Windows, Git checks symbolic links out as text files, and to make one needs a privilege.
set(joinery_link_error "the checkout has no links")
if(IS_DIRECTORY "${PROJECT_SOURCE_DIR}/include/joinery/crdt")
  file(CREATE_LINK "${PROJECT_SOURCE_DIR}/include" "${joinery_root}/joinery" SYMBOLIC
    RESULT joinery_link_error)
endif()
if(joinery_link_error)
  set(joinery_root "${PROJECT_BINARY_DIR}/forwarding")
  joinery_forward_headers("${joinery_root}")
endif()
if(PROJECT_IS_TOP_LEVEL)
  set(joinery_folders "${PROJECT_SOURCE_DIR}/include")
  if(joinery_link_error)
    list(PREPEND joinery_folders "${joinery_root}")
  endif()
  set(joinery_last "")
  set(joinery_system "")
else()
  set(joinery_folders "${joinery_root}")
  set(joinery_last "SHELL:-idirafter \"${PROJECT_SOURCE_DIR}/include\"")
  set(joinery_system SYSTEM)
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
  target_compile_options(${target} INTERFACE "$<BUILD_INTERFACE:${joinery_last}>"
    "$<INSTALL_INTERFACE:SHELL:-idirafter \"$<INSTALL_PREFIX>/include/joinery\">")
  set_property(GLOBAL APPEND PROPERTY JOINERY_HEADERS ${headers})
  set_property(GLOBAL APPEND PROPERTY JOINERY_TARGETS ${target})
endfunction()
