# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 4.4)
# clang-tidy has no findings in any source that older_files.txt does not name. LEFT_OUT are those
# that need a library that is missing.
file(GLOB_RECURSE sources RELATIVE "${SOURCE}"
  "${SOURCE}/include/*.[hi]pp" "${SOURCE}/tests/*.[ch]pp" "${SOURCE}/examples/*.[ch]pp")
list(FILTER sources EXCLUDE REGEX "^include/joinery/|^tests/(package|misuse)/") # links; other projects
file(STRINGS "${CMAKE_CURRENT_LIST_DIR}/older_files.txt" older)
list(REMOVE_ITEM sources ${older} ${LEFT_OUT})

# Tests and examples that have passed are not read again, nor with ONLY_CHANGED such headers, unless
# the checks have changed or git cannot tell.
execute_process(COMMAND "${CMAKE_CURRENT_LIST_DIR}/changed_files.sh"
  RESULT_VARIABLE git_failed OUTPUT_VARIABLE differing ERROR_QUIET)
string(REPLACE "\n" ";" differing "${differing}")

set(changed ${sources})
if(NOT git_failed AND NOT ".clang-tidy" IN_LIST differing
    AND NOT "tests/style/older_files.txt" IN_LIST differing)
  foreach(source IN LISTS sources)
    if(NOT source IN_LIST differing AND (ONLY_CHANGED OR NOT source MATCHES "^include/"))
      list(REMOVE_ITEM changed "${source}")
    endif()
  endforeach()
endif()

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

# write_units(<selection> <source>...)
function(write_units selection)
  set(sources ${ARGN})
  set(together "${sources}")
  list(FILTER together INCLUDE REGEX "([.][hi]pp|_test[.]cpp)$|^tests/(docs|fuzz|golden)/")
  list(REMOVE_ITEM sources ${together})
  foreach(source IN LISTS together)
    cmake_path(GET source PARENT_PATH folder)
    unit_of(folder)
    file(APPEND "${BUILD}/tidy/${selection}/${folder}.cpp" "#include \"${SOURCE}/${source}\"\n")
  endforeach()
  # An example joins its folder in a namespace of its own, behind what it includes.
  set(examples "${sources}")
  list(FILTER examples INCLUDE REGEX
    "^examples/([0-9][^/]*|(demos|nexmark|processor|service)/.*)$|compat/write")
  list(REMOVE_ITEM sources ${examples})
  foreach(source IN LISTS examples)
    cmake_path(GET source PARENT_PATH folder)
    file(STRINGS "${SOURCE}/${source}" includes REGEX "^#include")
    list(TRANSFORM includes REPLACE "^#include \"" "#include \"${SOURCE}/${folder}/")
    list(JOIN includes "\n" includes)
    unit_of(folder)
    string(MAKE_C_IDENTIFIER "${source}" name)
    file(APPEND "${BUILD}/tidy/${selection}/${folder}.cpp"
      "${includes}\nnamespace ${name} {\n#include \"${SOURCE}/${source}\"\n}\n")
  endforeach()
  foreach(source IN LISTS sources)
    string(MAKE_C_IDENTIFIER "${source}" name)
    file(WRITE "${BUILD}/tidy/${selection}/${name}.cpp" "#include \"${SOURCE}/${source}\"\n")
  endforeach()
endfunction()

file(REMOVE_RECURSE "${BUILD}/tidy")
write_units(all ${sources})
write_units(changed ${changed})
file(GLOB units RELATIVE "${BUILD}/tidy/changed" "${BUILD}/tidy/changed/*.cpp")
list(JOIN units "\n" lines)
file(WRITE "${BUILD}/tidy/files.txt" "${lines}\n")

list(TRANSFORM sources REPLACE "[.]" "[.]")
list(JOIN sources "|" filter)
set(jobs "$ENV{CMAKE_BUILD_PARALLEL_LEVEL}")
if(NOT jobs)
  execute_process(COMMAND "${SOURCE}/scripts/jobs" OUTPUT_VARIABLE jobs
    OUTPUT_STRIP_TRAILING_WHITESPACE)
endif()
# As in scripts/clang++: the standard library of the g++ on the path.
execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc
  OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
cmake_path(GET libgcc PARENT_PATH gcc_folder)
# A changed file may need an unchanged neighbour to compile. Then its whole unit is read.
set(lint [[
  tidy=$1 folder=$2 unit=$3
  shift 3
  found=$("$tidy" "$folder/changed/$unit" "$@") && exit
  case "$found" in *clang-diagnostic-error*) exec "$tidy" "$folder/all/$unit" "$@"
  esac
  printf '%s\n' "$found"
  exit 1
]])
execute_process(
  COMMAND xargs -a "${BUILD}/tidy/files.txt" -P ${jobs} -I{}
    sh -c "${lint}" lint "${CLANG_TIDY}" "${BUILD}/tidy" {} --quiet
    "--config-file=${SOURCE}/.clang-tidy" "--header-filter=/(${filter})$" -- -std=c++23
    "--gcc-install-dir=${gcc_folder}"
    -Iinclude -Itests/style/tidy -Itests -Wno-overloaded-shift-op-parentheses -DASIO_STANDALONE
    -DJOINERY_COMPILED
    "-DNATS_SERVER_PROGRAM=\"\"" -Wno-return-type # in a namespace, main() is any function
  WORKING_DIRECTORY "${SOURCE}" RESULT_VARIABLE result
  OUTPUT_VARIABLE findings ERROR_VARIABLE messages)
if(NOT result EQUAL 0)
  message("${findings}")
  message(FATAL_ERROR "clang-tidy has findings, or could not read a file:\n${messages}")
endif()
