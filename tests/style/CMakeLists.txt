# SPDX-License-Identifier: Apache-2.0
# Rules that no compiler checks.
get_property(headers GLOBAL PROPERTY JOINERY_HEADERS)
set(listed "${CMAKE_CURRENT_BINARY_DIR}/listed_headers.txt")
list(JOIN headers "\n" lines)
file(CONFIGURE OUTPUT "${listed}" CONTENT "${lines}\n")

foreach(rules cases layers numbers paths randomness readme security)
  add_test(NAME style.${rules} COMMAND "${CMAKE_COMMAND}" "-DSOURCE=${PROJECT_SOURCE_DIR}"
    "-DLISTED=${listed}" -P "${CMAKE_CURRENT_SOURCE_DIR}/${rules}.cmake")
  set_tests_properties(style.${rules} PROPERTIES LABELS style)
endforeach()

if(JOINERY_SLOW_TESTS)
  set(packages "$<TARGET_PROPERTY:joinery::wire,INTERFACE_INCLUDE_DIRECTORIES>")
  add_test(NAME style.core COMMAND "${CMAKE_COMMAND}" "-DSOURCE=${PROJECT_SOURCE_DIR}"
    "-DBUILD=${CMAKE_CURRENT_BINARY_DIR}/core" "-DCOMPILER=${CMAKE_CXX_COMPILER}"
    "-DPACKAGES=${packages}" -P "${CMAKE_CURRENT_SOURCE_DIR}/core.cmake")
  set_tests_properties(style.core PROPERTIES LABELS style TIMEOUT 600)
endif()

# The bugs of `scripts/mutate planted` still fit the headers, the pages' figures their rows, and
# the links their pages. A page's block does not
# mistake a name of the C library for its own.
find_package(Python3 3.15 COMPONENTS Interpreter)
if(Python3_FOUND)
  add_test(NAME style.planted
    COMMAND "${Python3_EXECUTABLE}" -B "${PROJECT_SOURCE_DIR}/tests/mutate/planted.py" --check)
  add_test(NAME style.figures
    COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/figures_test.py")
  add_test(NAME style.links
    COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/links.py")
  add_test(NAME style.pasted_names COMMAND "${Python3_EXECUTABLE}" -B
    "${CMAKE_CURRENT_SOURCE_DIR}/pasted_names.py" "${CMAKE_CXX_COMPILER}")
  set_tests_properties(style.planted style.figures style.links style.pasted_names
    PROPERTIES LABELS style)
else()
  joinery_skip(style.planted "it needs Python 3.15")
  joinery_skip(style.figures "it needs Python 3.15")
  joinery_skip(style.links "it needs Python 3.15")
  joinery_skip(style.pasted_names "it needs Python 3.15")
endif()

# Only this version: others lay out some lines differently.
find_program(JOINERY_CLANG_FORMAT clang-format-22)
mark_as_advanced(JOINERY_CLANG_FORMAT)
if(JOINERY_CLANG_FORMAT)
  add_test(NAME style.format COMMAND "${CMAKE_COMMAND}" "-DSOURCE=${PROJECT_SOURCE_DIR}"
    "-DCLANG_FORMAT=${JOINERY_CLANG_FORMAT}" -P "${CMAKE_CURRENT_SOURCE_DIR}/format.cmake")
  set_tests_properties(style.format PROPERTIES LABELS style)
else()
  joinery_skip(style.format "it needs clang-format-22")
endif()

# For files that are not in older_files.txt; the stage `headers` of scripts/test runs it.
find_program(JOINERY_CLANG_TIDY clang-tidy-22)
mark_as_advanced(JOINERY_CLANG_TIDY)
if(JOINERY_CLANG_TIDY)
  get_property(left_out GLOBAL PROPERTY JOINERY_LEFT_OUT)
  add_test(NAME style.tidy COMMAND "${CMAKE_COMMAND}" "-DSOURCE=${PROJECT_SOURCE_DIR}"
    "-DLEFT_OUT=${left_out}" "-DONLY_CHANGED=${JOINERY_CI}"
    "-DCLANG_TIDY=${JOINERY_CLANG_TIDY}" "-DBUILD=${CMAKE_CURRENT_BINARY_DIR}"
    -P "${CMAKE_CURRENT_SOURCE_DIR}/tidy.cmake")
else()
  joinery_skip(style.tidy "it needs clang-tidy-22")
endif()
set_tests_properties(style.tidy PROPERTIES LABELS "style;tidy" TIMEOUT 2400 RUN_SERIAL ON)

# scripts/setup --examples installs it; ruff.toml says for which files.
find_program(JOINERY_RUFF ruff PATHS "${PROJECT_SOURCE_DIR}/build/ruff/bin" NO_DEFAULT_PATH)
mark_as_advanced(JOINERY_RUFF)
if(JOINERY_RUFF)
  add_test(NAME style.python COMMAND "${JOINERY_RUFF}" check --no-cache bench deploy docs examples
    tests scripts conanfile.py WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}")
  set_tests_properties(style.python PROPERTIES LABELS style)
elseif(JOINERY_ALL_TESTS)
  joinery_skip(style.python "it needs ruff: scripts/setup --examples")
endif()

# Python that is no test has type annotations, except for some files that predate the type checker.
set(patterns bench/*.py bindings/*.py deploy/*.py docs/*.py examples/*.py scripts/*.py)
list(TRANSFORM patterns PREPEND "${PROJECT_SOURCE_DIR}/")
file(GLOB_RECURSE typed CONFIGURE_DEPENDS RELATIVE "${PROJECT_SOURCE_DIR}" ${patterns})
list(FILTER typed EXCLUDE REGEX "/test[/.]|^examples/[0-9]+_[a-z_]+[.]py$")
list(REMOVE_ITEM typed
  bench/flink/inside.py bench/flink/main.py bench/flink/nexmark.py bench/flink/sales.py
  scripts/joinery-gdb.py)
set(mypy "${PROJECT_SOURCE_DIR}/build/mypy")
if(EXISTS "${mypy}/bin/mypy")
  add_test(NAME style.types COMMAND "${mypy}/bin/mypy" --strict --cache-dir=/dev/null
    --scripts-are-modules ${typed} conanfile.py scripts/chart scripts/diagrams scripts/flink-cluster
    WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}")
  set_tests_properties(style.types PROPERTIES LABELS style ENVIRONMENT "PYTHONPATH=${mypy}")
elseif(JOINERY_ALL_TESTS)
  joinery_skip(style.types "it needs mypy: scripts/setup --examples")
endif()
