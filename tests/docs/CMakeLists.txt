# SPDX-License-Identifier: Apache-2.0
if(JOINERY_SANITIZE OR NOT JOINERY_TEST_PART MATCHES "^(all|programs)$")
  return()
endif()
include(../extras/units.cmake)

# joinery_page(<unit> <name> <library>... [PROGRAMS] [IN <page>]): the page's C++ blocks of that
# name, compiled and run as they stand there, after what <name>_examples.cpp says, in the program
# joinery_docs_<unit>. extract.cmake says how blocks are named.
# With PROGRAMS they are declarations or whole programs, otherwise statements. Without IN they are
# too long for a page: they are in this folder, and a page links them.
function(joinery_page unit name)
  cmake_parse_arguments(PARSE_ARGV 2 arg "PROGRAMS" "IN" "")
  joinery_missing(missing joinery::asio ${arg_UNPARSED_ARGUMENTS})
  if(missing)
    joinery_skip(docs.${name} "it needs ${missing}")
    set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT "tests/docs/${name}_examples.cpp")
    return()
  elseif(JOINERY_CI)
    return()
  endif()
  joinery_unit_file(docs.${name} joinery_docs_${unit} ${name}_examples.cpp "*/${name}_examples.*"
    ${arg_UNPARSED_ARGUMENTS})
  if(arg_IN)
    joinery_examples_of(${name} ${arg_IN} joinery_docs_${unit} -DPROGRAMS=${arg_PROGRAMS})
  endif()
endfunction()

joinery_page(data archive joinery::sqlite IN docs/extras/job-runbook.md)
joinery_page(data boards IN docs/core/boards.md)
joinery_page(data cache joinery::sqlite IN docs/extras/databases.md)
joinery_page(data coordination joinery::sqlite IN docs/extras/coordination.md)
joinery_page(data types IN docs/core/types.md)
joinery_page(data maps IN docs/core/maps.md)
joinery_page(data texts IN docs/core/texts.md)
joinery_page(data rich-text IN docs/core/rich-text.md)
joinery_page(data engine IN docs/core/engine.md)
joinery_page(data lease PROGRAMS IN docs/core/lease.md)
joinery_page(data sync IN docs/core/sync.md)
joinery_page(data document-set joinery::sodium IN docs/core/document-set.md)
joinery_page(data testing IN docs/core/testing.md)
joinery_page(data checkpoint)
joinery_page(data checkpoints IN docs/core/checkpoint-crdt.md)
joinery_page(data databases joinery::sqlite IN docs/extras/databases.md)
joinery_page(data encryption joinery::sodium joinery::sqlite joinery::zstd IN docs/extras/encryption.md)
joinery_page(data etcd joinery::etcd joinery::curl IN docs/extras/etcd.md)
joinery_page(data postgres joinery::postgres IN docs/extras/postgres.md)
joinery_page(data queues joinery::redis IN docs/extras/databases.md)
joinery_page(data recipes)
joinery_page(data records joinery::sqlite IN docs/extras/databases.md)
joinery_page(data redis joinery::redis IN docs/extras/redis.md)
joinery_page(data s3 joinery::s3 IN docs/extras/s3.md)
joinery_page(data savepoints IN docs/checkpointer/savepoints.md)
joinery_page(data sqlite-backend joinery::sqlite)
joinery_page(data storage joinery::sqlite IN docs/extras/replica.md)

joinery_page(runtime host joinery::sodium joinery::zlib IN docs/extras/host.md)
joinery_page(runtime aggregates PROGRAMS IN docs/extras/windows.md)
joinery_page(runtime checkpointer joinery::sqlite IN docs/checkpointer/reference.md)
joinery_page(runtime consumer joinery::kafka joinery::sqlite PROGRAMS IN docs/checkpointer/consumer.md)
joinery_page(runtime consumer-tests PROGRAMS IN docs/checkpointer/consumer-tests.md)
if(TARGET joinery_docs_runtime)
  joinery_examples_of(consumer-totals docs/checkpointer/totals.md joinery_docs_runtime
    -DPROGRAMS=ON)
endif()
joinery_page(runtime files joinery::zlib IN docs/extras/sources.md)
joinery_page(runtime finite-jobs joinery::zlib IN docs/extras/finite-jobs.md)
joinery_page(runtime formats joinery::zlib IN docs/extras/formats.md)
joinery_page(runtime jobs joinery::sqlite joinery::zlib PROGRAMS IN docs/extras/jobs.md)
joinery_page(runtime kafka joinery::kafka IN docs/extras/kafka.md)
joinery_page(runtime keyed-state joinery::sqlite PROGRAMS IN docs/checkpointer/keyed-state.md)
joinery_page(runtime logs joinery::zlib IN docs/extras/sources.md)
joinery_page(runtime nats joinery::nats IN docs/extras/nats.md)
joinery_page(runtime own-connector IN docs/extras/sources.md)
joinery_page(runtime service joinery::sodium joinery_httplib PROGRAMS IN docs/extras/service.md)
joinery_page(runtime sinks joinery::sqlite IN docs/extras/sinks.md)
joinery_page(runtime time joinery::cctz IN docs/extras/formats.md)
joinery_page(runtime watches IN docs/core/watches.md)

add_subdirectory(models)

# joinery_first_program(<name> <page>): builds the page's first block as joinery_docs_<name>, exactly
# as it stands: no fixture can lend it a name or a header.
function(joinery_first_program name page)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/${page}")
  file(READ "${PROJECT_SOURCE_DIR}/${page}" text)
  string(REGEX MATCH "```cpp\n(([^`]|`[^`])+)```" block "${text}")
  file(CONFIGURE OUTPUT ${name}.cpp CONTENT "${CMAKE_MATCH_1}" @ONLY)
  add_executable(joinery_docs_${name} "${CMAKE_CURRENT_BINARY_DIR}/${name}.cpp")
  target_link_libraries(joinery_docs_${name} PRIVATE joinery::gossip joinery_dev)
endfunction()

joinery_first_program(first_board docs/core/boards.md)
add_test(NAME docs.first_board COMMAND joinery_docs_first_board)
set_tests_properties(docs.first_board PROPERTIES LABELS docs PASS_REGULAR_EXPRESSION "^done\ntodo\n$")

joinery_first_program(first_rich_text docs/core/rich-text.md)
add_test(NAME docs.first_rich_text COMMAND joinery_docs_first_rich_text)
set_tests_properties(docs.first_rich_text PROPERTIES LABELS docs PASS_REGULAR_EXPRESSION
  "^.The quick fox. bold=\n. .\n.jumped. link=/jumps\n.[.].\n$")

joinery_first_program(first_merkle docs/core/merkle.md)
add_test(NAME docs.first_merkle COMMAND joinery_docs_first_merkle)
set_tests_properties(docs.first_merkle PROPERTIES LABELS docs PASS_REGULAR_EXPRESSION
  "^paris: baguette = 2\nparis: product-7 = 100\ntokyo: matcha = 9\ntokyo: product-7 = 80\n$")

joinery_first_program(first_sync docs/core/sync.md)
add_test(NAME docs.first_sync COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/first_sync.sh"
  $<TARGET_FILE:joinery_docs_first_sync>)
set_tests_properties(docs.first_sync PROPERTIES LABELS docs)

joinery_first_program(first_set docs/core/document-set.md)
add_test(NAME docs.first_set COMMAND bash "${CMAKE_CURRENT_SOURCE_DIR}/first_set.sh"
  $<TARGET_FILE:joinery_docs_first_set> "${PROJECT_SOURCE_DIR}/docs/core/document-set.md")
set_tests_properties(docs.first_set PROPERTIES LABELS docs)

add_test(NAME docs.diagrams COMMAND "${PROJECT_SOURCE_DIR}/scripts/diagrams" --check)
set_tests_properties(docs.diagrams PROPERTIES LABELS docs)

if(JOINERY_CI)
  return()
endif()

joinery_first_program(first_engine docs/core/engine.md)
find_package(Python3 3.15 COMPONENTS Interpreter)
if(Python3_FOUND)
  add_test(NAME docs.first_engine COMMAND "${Python3_EXECUTABLE}" -B
    "${CMAKE_CURRENT_SOURCE_DIR}/first_engine.py" $<TARGET_FILE:joinery_docs_first_engine>)
  set_tests_properties(docs.first_engine PROPERTIES LABELS docs)
else()
  joinery_skip(docs.first_engine "it needs Python 3.15")
endif()

# The site, as scripts/docs writes it, where its tools are installed.
find_program(JOINERY_DOXYGEN doxygen)
mark_as_advanced(JOINERY_DOXYGEN)
execute_process(COMMAND /usr/bin/python3 -c "import sphinx, myst_parser, furo"
  RESULT_VARIABLE sphinx OUTPUT_QUIET ERROR_QUIET)
if(JOINERY_DOXYGEN AND sphinx EQUAL 0)
  add_test(NAME docs.site COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/site.py"
    "${PROJECT_SOURCE_DIR}/scripts/docs" "${CMAKE_CURRENT_BINARY_DIR}/site")
  set_tests_properties(docs.site PROPERTIES LABELS docs TIMEOUT 1200)
else()
  joinery_skip(docs.site "it needs Doxygen, Sphinx, MyST and Furo")
endif()
