# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.25)
# clang-tidy has no findings in any source that older_files.txt does not name. LEFT_OUT are those
# that need a library that is missing.
file(GLOB_RECURSE sources RELATIVE "${SOURCE}"
  "${SOURCE}/include/*.[hi]pp" "${SOURCE}/tests/*.[ch]pp" "${SOURCE}/examples/*.[ch]pp")
list(FILTER sources EXCLUDE REGEX "^include/joinery/|^tests/(package|misuse)/") # links; other projects
file(STRINGS "${CMAKE_CURRENT_LIST_DIR}/older_files.txt" older)
list(REMOVE_ITEM sources ${older} ${LEFT_OUT})

# Most of the time goes into what files include, so the library is read as one, and so are a folder's
# headers and tests. With JOINERY_COMPILED, only the library's unit reads the cores.
function(unit_of variable)
  string(REGEX REPLACE "^(include|tests/(crdt|extras|gossip|stream))/.*" "\\1" unit
    "${${variable}}")
  string(REGEX REPLACE "^tests/(containers|coordination|storage|testing)$" "tests" unit "${unit}")
  string(REPLACE "tests/golden" "tests/fuzz" unit "${unit}")
  string(MAKE_C_IDENTIFIER "${unit}" ${variable})
  return(PROPAGATE ${variable})
endfunction()
file(REMOVE_RECURSE "${BUILD}/tidy")
set(together "${sources}")
list(FILTER together INCLUDE REGEX "([.][hi]pp|_test[.]cpp)$|^tests/(docs|fuzz|golden)/")
list(REMOVE_ITEM sources ${together})
foreach(source IN LISTS together)
  cmake_path(GET source PARENT_PATH folder)
  unit_of(folder)
  file(APPEND "${BUILD}/tidy/${folder}.cpp" "#include \"${SOURCE}/${source}\"\n")
endforeach()
# An example joins its folder in a namespace of its own, behind what it includes.
set(examples "${sources}")
list(FILTER examples INCLUDE REGEX
  "^examples/([0-9][^/]*|(demos|nexmark|service)/.*)$|compat/write")
list(REMOVE_ITEM sources ${examples})
list(APPEND together ${examples})
foreach(source IN LISTS examples)
  cmake_path(GET source PARENT_PATH folder)
  file(STRINGS "${SOURCE}/${source}" includes REGEX "^#include")
  list(TRANSFORM includes REPLACE "^#include \"" "#include \"${SOURCE}/${folder}/")
  list(JOIN includes "\n" includes)
  unit_of(folder)
  string(MAKE_C_IDENTIFIER "${source}" name)
  file(APPEND "${BUILD}/tidy/${folder}.cpp"
    "${includes}\nnamespace ${name} {\n#include \"${SOURCE}/${source}\"\n}\n")
endforeach()
file(GLOB folders "${BUILD}/tidy/*.cpp")
list(PREPEND sources ${folders})
if(NOT sources)
  return()
endif()

list(TRANSFORM together REPLACE "[.]" "[.]")
list(JOIN together "|" filter)
list(JOIN sources "\n" lines)
file(WRITE "${BUILD}/tidy/files.txt" "${lines}\n")
set(jobs "$ENV{CMAKE_BUILD_PARALLEL_LEVEL}")
if(NOT jobs)
  execute_process(COMMAND "${SOURCE}/scripts/jobs" OUTPUT_VARIABLE jobs
    OUTPUT_STRIP_TRAILING_WHITESPACE)
endif()
execute_process(
  COMMAND xargs -a "${BUILD}/tidy/files.txt" -P ${jobs} -I{} "${CLANG_TIDY}" --quiet
    "--config-file=${SOURCE}/.clang-tidy" "--header-filter=/(${filter})$" {} -- -std=c++20
    -Iinclude -Itests/style/tidy -Itests -Wno-overloaded-shift-op-parentheses -DASIO_STANDALONE
    -DJOINERY_COMPILED "-DJOINERY_GOLDEN_FOLDER=\"\"" "-DJOINERY_STORED_FOLDER=\"\""
    "-DNATS_SERVER_PROGRAM=\"\"" -Wno-return-type # in a namespace, main() is any function
  WORKING_DIRECTORY "${SOURCE}" RESULT_VARIABLE result
  OUTPUT_VARIABLE findings ERROR_VARIABLE messages)
if(NOT result EQUAL 0)
  message("${findings}")
  message(FATAL_ERROR "clang-tidy has findings, or could not read a file:\n${messages}")
endif()
