# SPDX-License-Identifier: Apache-2.0
# Joinery as applications get it. All ways lead to the same headers, so that a small consumer is
# enough for each, and one job for all.
set(prefix "${CMAKE_CURRENT_BINARY_DIR}/prefix")
set(here "${CMAKE_CURRENT_SOURCE_DIR}")
set(build "${CMAKE_CURRENT_BINARY_DIR}")

add_test(NAME package.install
  COMMAND "${CMAKE_COMMAND}" --install "${CMAKE_BINARY_DIR}" --prefix "${prefix}")
set_tests_properties(package.install PROPERTIES FIXTURES_SETUP joinery_installed)

set(ways find_package add_subdirectory)
find_program(JOINERY_GIT git)
mark_as_advanced(JOINERY_GIT)
if(JOINERY_GIT)
  list(APPEND ways fetch without_links)
else()
  joinery_skip(package.fetch "it needs git")
endif()
foreach(way IN LISTS ways)
  add_test(NAME package.${way} COMMAND "${CMAKE_COMMAND}" "-DWAY=${way}" "-DBUILD=${build}/${way}"
    "-DPREFIX=${prefix}" "-DSOURCE=${PROJECT_SOURCE_DIR}" "-DGENERATOR=${CMAKE_GENERATOR}"
    "-DCOMPILER=${CMAKE_CXX_COMPILER}" -P "${here}/consume.cmake")
endforeach()

add_test(NAME package.precompiled COMMAND "${CMAKE_COMMAND}" "-DPREFIX=${prefix}"
  "-DBUILD=${build}/precompiled" "-DGENERATOR=${CMAKE_GENERATOR}"
  "-DCOMPILER=${CMAKE_CXX_COMPILER}" -P "${here}/precompiled.cmake")
joinery_missing(missing joinery::asio joinery::sqlite joinery::zlib joinery_httplib)
if(missing)
  joinery_skip(package.tutorials "it needs ${missing}")
else()
  add_test(NAME package.tutorials COMMAND sh "${here}/tutorials.sh" "${CMAKE_COMMAND}"
    "${CMAKE_CXX_COMPILER}" "${PROJECT_SOURCE_DIR}" "${build}/tutorials")
  set_tests_properties(package.tutorials PROPERTIES
    ENVIRONMENT "CMAKE_GENERATOR=${CMAKE_GENERATOR}")
endif()

set(found "")
foreach(adapter IN LISTS joinery_adapters)
  if(joinery_${adapter}_FOUND)
    list(APPEND found ${adapter})
  endif()
endforeach()
function(joinery_libraries_test way from)
  add_test(NAME package.libraries_${way} COMMAND "${CMAKE_COMMAND}" "${from}" "-DFOUND=${found}"
    "-DBUILD=${build}/libraries_${way}" "-DGENERATOR=${CMAKE_GENERATOR}"
    "-DCOMPILER=${CMAKE_CXX_COMPILER}" -P "${here}/libraries.cmake")
endfunction()
joinery_libraries_test(installed "-DPREFIX=${prefix}")
joinery_libraries_test(subdirectory "-DSOURCE=${PROJECT_SOURCE_DIR}")
add_test(NAME package.versions COMMAND "${CMAKE_COMMAND}" "-DPREFIX=${prefix}"
  "-DBUILD=${build}/versions" "-DARCHITECTURE=${CMAKE_LIBRARY_ARCHITECTURE}"
  -P "${here}/versions.cmake")

# No header includes one of the application's.
add_test(NAME package.own_headers COMMAND "${CMAKE_CXX_COMPILER}" -std=c++23 -M "-I${here}/consumer/own"
  "-I${prefix}/include" "${here}/all_headers.cpp")
set_tests_properties(package.own_headers PROPERTIES FAIL_REGULAR_EXPRESSION "consumer/own/|error:")

add_test(NAME package.packages COMMAND sh "${here}/packages.sh" "${CMAKE_COMMAND}"
  "${CMAKE_CPACK_COMMAND}" "${CMAKE_BINARY_DIR}" "${prefix}" "${build}/packages")
if(joinery_asio_FOUND AND joinery_zlib_FOUND)
  add_test(NAME package.main_job COMMAND sh "${here}/main_job.sh" "${CMAKE_CXX_COMPILER}"
    "${prefix}" "${PROJECT_SOURCE_DIR}/examples" "${build}/main_job")
  add_test(NAME package.without_cmake COMMAND sh "${here}/without_cmake.sh" "${CMAKE_CXX_COMPILER}"
    "${prefix}" "${PROJECT_SOURCE_DIR}/examples" "${build}/without_cmake")
else()
  joinery_skip(package.main_job "it needs Asio and zlib")
endif()

add_test(NAME package.vendored COMMAND sh "${here}/vendored.sh" "${CMAKE_CXX_COMPILER}"
  "${PROJECT_SOURCE_DIR}" "${build}/vendored")

set(conan "${PROJECT_SOURCE_DIR}/build/conan")
if(EXISTS "${conan}/bin/conan")
  add_test(NAME package.conan COMMAND sh "${here}/conan.sh" "${conan}/bin/conan"
    "${PROJECT_SOURCE_DIR}" "${prefix}" "${build}/conan")
  set_tests_properties(package.conan PROPERTIES ENVIRONMENT "PYTHONPATH=${conan}")
else()
  joinery_skip(package.conan "it needs Conan: scripts/setup --examples")
endif()

get_property(tests DIRECTORY PROPERTY TESTS)
set_tests_properties(${tests} PROPERTIES LABELS package TIMEOUT 600)
list(REMOVE_ITEM tests package.install package.vendored)
set_tests_properties(${tests} PROPERTIES FIXTURES_REQUIRED joinery_installed)
