# SPDX-License-Identifier: Apache-2.0

# Users include <joinery/crdt/or_set.hpp>. The short <crdt/or_set.hpp> is searched after all other
# folders, so that an application's own stream.hpp comes first. Joinery's own build searches the
# short paths first, as warnings are silent in folders that are searched last, and for others in all.
set(joinery_root "${PROJECT_BINARY_DIR}/include")
file(MAKE_DIRECTORY "${joinery_root}")
file(CREATE_LINK "${PROJECT_SOURCE_DIR}/include" "${joinery_root}/joinery" SYMBOLIC)
if(PROJECT_IS_TOP_LEVEL)
  set(joinery_folders "${PROJECT_SOURCE_DIR}/include")
  set(joinery_last "")
  set(joinery_system "")
else()
  set(joinery_folders "${joinery_root}")
  set(joinery_last "SHELL:-idirafter \"${PROJECT_SOURCE_DIR}/include\"")
  set(joinery_system SYSTEM)
endif()

# joinery_module(<name> LINKS <target>... HEADERS <header>...)
# Declares the header-only target joinery::<name>. Headers are named relative to include/; a header
# below a folder detail/ is installed with the others but is not public.
function(joinery_module name)
  cmake_parse_arguments(PARSE_ARGV 1 module "" "" "LINKS;HEADERS")
  set(target joinery_${name})
  add_library(${target} INTERFACE)
  add_library(joinery::${name} ALIAS ${target})
  set_target_properties(${target} PROPERTIES EXPORT_NAME ${name})
  target_compile_features(${target} INTERFACE cxx_std_20)
  target_link_libraries(${target} INTERFACE ${module_LINKS})
  target_include_directories(${target} ${joinery_system} INTERFACE
    "$<BUILD_INTERFACE:${joinery_folders}>" "$<INSTALL_INTERFACE:include>")
  target_compile_options(${target} INTERFACE "$<BUILD_INTERFACE:${joinery_last}>"
    "$<INSTALL_INTERFACE:SHELL:-idirafter \"$<INSTALL_PREFIX>/include/joinery\">")
  set_property(GLOBAL APPEND PROPERTY JOINERY_HEADERS ${module_HEADERS})
  set_property(GLOBAL APPEND PROPERTY JOINERY_TARGETS ${target})
endfunction()
