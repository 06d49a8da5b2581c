# SPDX-License-Identifier: Apache-2.0
# Proofs about models of five types, and a comparison of those models with the headers.
find_package(Python3 3.15 COMPONENTS Interpreter)
find_program(JOINERY_COQC coqc)
find_program(JOINERY_OCAMLOPT ocamlopt) # Debian's coq depends on it
mark_as_advanced(JOINERY_COQC JOINERY_OCAMLOPT)
if(NOT Python3_FOUND OR NOT JOINERY_COQC OR NOT JOINERY_OCAMLOPT)
  foreach(test theorems traces)
    joinery_skip(proofs.${test} "it needs Coq, OCaml and Python 3.15: scripts/setup --examples")
  endforeach()
  return()
endif()

add_executable(joinery_proof_traces traces.cpp)
target_link_libraries(joinery_proof_traces PRIVATE joinery::gossip)
joinery_precompile(joinery_proof_traces)

set(check "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/check.py")
add_test(NAME proofs.theorems COMMAND ${check} theorems coq)
add_test(NAME proofs.traces COMMAND ${check} traces coq $<TARGET_FILE:joinery_proof_traces>)
set_tests_properties(proofs.theorems PROPERTIES FIXTURES_SETUP proofs)
set_tests_properties(proofs.traces PROPERTIES FIXTURES_REQUIRED proofs)
set_tests_properties(proofs.theorems proofs.traces PROPERTIES LABELS proofs
  TIMEOUT ${JOINERY_TEST_TIMEOUT})
