# SPDX-License-Identifier: Apache-2.0
# What the compiler says to mistakes, and to what only looks like one.
set(check "${CMAKE_CXX_COMPILER}" -std=c++23 -fsyntax-only "-I${PROJECT_SOURCE_DIR}/include")

foreach(file macros qt_macros right right_updates)
  add_test(NAME misuse.${file} COMMAND ${check} "${CMAKE_CURRENT_SOURCE_DIR}/${file}.cpp")
endforeach()

# joinery_misuse(<file>[.<variant>] <words> [<option>...]): the first error has these words.
function(joinery_misuse name words)
  cmake_path(GET name STEM file)
  list(JOIN check "|" compile)
  list(JOIN ARGN "|" options)
  add_test(NAME misuse.${name} COMMAND "${CMAKE_COMMAND}" "-DWORDS=${words}"
    "-DCOMPILE=${compile}|${CMAKE_CURRENT_SOURCE_DIR}/${file}.cpp|${options}"
    -P "${CMAKE_CURRENT_SOURCE_DIR}/first_error.cmake")
endfunction()

foreach(document document stored_document)
  joinery_misuse(document_plain_member.${document} "the field `rank` of this struct is no CRDT"
    -DDOCUMENT=${document})
endforeach()
joinery_misuse(late_cereal "declare its cereal functions before its first use")
joinery_misuse(late_cereal.constrained "for any archive or for wire::writer&" -DCONSTRAINED)
joinery_misuse(left_out_base "is missing in its BOOST_HANA macro")
joinery_misuse(left_out_member "is missing in its BOOST_HANA macro")
joinery_misuse(map_copied_value "f takes the value by reference")
joinery_misuse(map_no_delta "f returns the delta of the value")
joinery_misuse(map_plain_value "for plain values, take crdt::lww_map")
joinery_misuse(members_in_base "base class")
joinery_misuse(merge_plain_member "the field `today.rank` of this struct is no CRDT")
joinery_misuse(merging_value "cannot merge CRDTs: take crdt::g_map")
joinery_misuse(multimap "use std::map<K, std::vector<V>>")
joinery_misuse(no_delta "returns the delta of its one change")
joinery_misuse(no_encoding "has no encoding: name its members")
joinery_misuse(no_equality "has no operator==: add to it")
joinery_misuse(no_order "has no order: add to its type")
joinery_misuse(old_language "compile with -std=c++23" -std=c++17)
joinery_misuse(own_encoding "name its fields with BOOST_HANA_DEFINE_STRUCT")
joinery_misuse(plain_first_member "the field `rank` of this struct is no CRDT")
joinery_misuse(plain_member "`rank` of this struct is no CRDT: put a plain value into a register")
joinery_misuse(pointer "store what it points to")
joinery_misuse(set_in_database "a document_set runs on storage::file_backend")
joinery_misuse(time_in_table "include <cereal/types/chrono.hpp>")
joinery_misuse(undo_counter "only causal types can be undone")
joinery_misuse(undo_nothing "undo_history needs a causal type")
joinery_misuse(watched_tree "watch takes a set or a map, or an ordered_tree")

# joinery_built_by(<name> <command>): a shell command that finds Joinery's folder in $0.
function(joinery_built_by name command)
  add_test(NAME misuse.${name} COMMAND sh -c "${command}" "${PROJECT_SOURCE_DIR}")
endfunction()
set(flags [[-std=c++23 "-I$0/include"]])

joinery_built_by(at_exit "\"${CMAKE_CXX_COMPILER}\" ${flags} \"$0/tests/misuse/at_exit.cpp\" \
  -o at_exit && ./at_exit")
joinery_built_by(initial_value "\"${CMAKE_CXX_COMPILER}\" ${flags} \
  \"$0/tests/misuse/initial_value.cpp\" -o initial_value && ./initial_value 2>&1 | grep 'no initial'")
# Each of its six mistakes meets a static_assert.
joinery_built_by(aggregate "\"${CMAKE_CXX_COMPILER}\" ${flags} -fsyntax-only \
  \"$0/tests/misuse/aggregate.cpp\" 2>&1 | grep -c 'error: static' | grep -x 6")
# So does each of these five, before any other error.
joinery_built_by(shards "\"${CMAKE_CXX_COMPILER}\" ${flags} -fsyntax-only \
  \"$0/tests/misuse/shards.cpp\" 2>&1 | grep error: | head -5 | grep -c 'error: static' | grep -x 5")
# Each function whose changes would be lost is an error, also where Joinery is a system header.
set(lost "\"${CMAKE_CXX_COMPILER}\" -std=c++23 -isystem \"$0/include\" -fsyntax-only")
joinery_built_by(lost_changes "${lost} \"$0/tests/misuse/lost_changes.cpp\" 2>&1 | \
  grep -c 'error: static.*would be lost' | grep -x 14")
joinery_built_by(lost_deltas "${lost} \"$0/tests/misuse/lost_deltas.cpp\" 2>&1 | \
  grep -c 'error: static.*returns the delta' | grep -x 8")
joinery_misuse(lost_rows "no matching")

find_program(JOINERY_GXX g++)
mark_as_advanced(JOINERY_GXX)
if(JOINERY_GXX)
  # Strict warnings find nothing in the headers.
  joinery_built_by(includes "g++ ${flags} -fsyntax-only -Werror -Wuseless-cast -Wold-style-cast \
    -Wsign-conversion -Wcast-qual \"$0/tests/misuse/includes.cpp\"")
  foreach(level O0 O3)
    joinery_built_by(every_type_${level} "g++ ${flags} -${level} -Wall -Wextra -Werror -S \
      -o /dev/null \"$0/tests/misuse/every_type.cpp\"")
  endforeach()
  joinery_built_by(target "g++ ${flags} -S -o /dev/null \"$0/tests/misuse/target.cpp\"")
  # With the option that the manual names, dlclose unloads a plugin.
  set(plugin [["$0/tests/misuse/plugin.cpp"]])
  joinery_built_by(plugin "g++ ${flags} -shared -fPIC -fno-gnu-unique ${plugin} -o plugin.so && \
    g++ -DLOADER ${plugin} -Wl,--no-as-needed -ldl -o loader && ./loader ./plugin.so")
endif()

get_property(tests DIRECTORY PROPERTY TESTS)
set_tests_properties(${tests} PROPERTIES LABELS misuse TIMEOUT 1200 PROCESSORS 2)
