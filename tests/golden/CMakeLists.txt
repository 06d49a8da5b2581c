# SPDX-License-Identifier: Apache-2.0
# The golden vectors, one file a family of types, and the tool that writes them.
set(families wire counters sets maps registers causal logs sequences stream gossip shards
  digests families)
list(TRANSFORM families APPEND .cpp)

add_library(joinery_golden STATIC ${families})
set_target_properties(joinery_golden PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
target_link_libraries(joinery_golden PUBLIC joinery::joinery PRIVATE joinery_dev)

if(JOINERY_FUZZ) # the decoders that the fuzz targets look into
  target_compile_options(joinery_golden PRIVATE -fsanitize=fuzzer-no-link)
else()
  joinery_precompile(joinery_golden)
endif()

add_executable(joinery_golden_write write.cpp)
target_link_libraries(joinery_golden_write PRIVATE joinery_golden joinery_dev)

add_executable(joinery_golden_tests golden_test.cpp attack_test.cpp stored_document_test.cpp
  sync_test.cpp set_link_test.cpp document_set_test.cpp)
target_link_libraries(joinery_golden_tests PRIVATE
  joinery_golden joinery_test_main joinery_dev)
joinery_precompile(joinery_golden_write joinery_golden_tests)
# The linker takes an inline function from the first object that has it, so both need UBSan.
target_compile_options(joinery_golden PRIVATE ${joinery_ci_ubsan})
target_compile_options(joinery_golden_tests PRIVATE ${joinery_ci_ubsan})
joinery_file_test(golden.golden joinery_golden_tests golden_test.cpp)
joinery_file_test(golden.attack joinery_golden_tests attack_test.cpp)
joinery_file_test(golden.document_set joinery_golden_tests document_set_test.cpp)
joinery_file_test(golden.stored_document joinery_golden_tests stored_document_test.cpp)
joinery_file_test(golden.sync joinery_golden_tests sync_test.cpp)
joinery_file_test(golden.set_link joinery_golden_tests set_link_test.cpp)
if(JOINERY_CI)
  joinery_divide_cases(golden.attack 1)
endif()

# By the documented format alone, in another language.
find_package(Python3 3.15 COMPONENTS Interpreter)
if(Python3_FOUND)
  add_test(NAME golden.python
    COMMAND "${Python3_EXECUTABLE}" -B check.py "${CMAKE_CURRENT_SOURCE_DIR}"
    WORKING_DIRECTORY "${CMAKE_CURRENT_SOURCE_DIR}")
  set_tests_properties(golden.python PROPERTIES LABELS golden)
else()
  joinery_skip(golden.python "it needs Python 3.15")
endif()
