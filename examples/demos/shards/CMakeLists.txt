# SPDX-License-Identifier: Apache-2.0
# Shards under faults, see README.md. The target `shards_programs` is all that scripts/demo needs.
if(NOT joinery_asio_FOUND)
  joinery_skip(shards_demo "it needs Asio")
  return()
endif()

# The checker and the launchers see no header of the library.
foreach(name check demo faults)
  add_executable(shards_${name} ${name}.cpp)
  target_compile_features(shards_${name} PRIVATE cxx_std_23)
  target_link_libraries(shards_${name} PRIVATE joinery_dev)
  target_compile_options(shards_${name} PRIVATE $<$<CONFIG:Release>:-O1>)
endforeach()

add_executable(shards_member member.cpp)
target_link_libraries(shards_member PRIVATE joinery::joinery joinery_dev joinery::asio)
target_compile_options(shards_member PRIVATE $<$<CONFIG:Release>:-O1>) # compiles much sooner
if(joinery_postgres_FOUND AND joinery_s3_FOUND) # for --data URL
  target_link_libraries(shards_member PRIVATE joinery::postgres joinery::s3)
  target_compile_definitions(shards_member PRIVATE WITH_STORES)
endif()
joinery_use_compiled(shards_member host shards)

add_custom_target(shards_programs)
add_dependencies(shards_programs shards_check shards_demo shards_faults shards_member)

if(JOINERY_TESTS)
  foreach(subject checker demo faults)
    add_test(NAME shards_${subject}
      COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/tests.sh" ${subject} $<TARGET_FILE_DIR:shards_demo>)
    set_tests_properties(shards_${subject} PROPERTIES LABELS "examples;cluster" TIMEOUT 400)
  endforeach()
endif()
