# SPDX-License-Identifier: Apache-2.0
if(JOINERY_SANITIZE OR NOT JOINERY_TEST_PART MATCHES "^(all|programs)$")
  return()
endif()
include(../extras/units.cmake)

# joinery_page(<unit> <page> <library>... [PROGRAMS]): the examples of docs/*/<page>.md, compiled and
# run as they stand there, after what <page>_examples.cpp says, in the program joinery_docs_<unit>.
# With PROGRAMS they are declarations or whole programs, otherwise statements.
function(joinery_page unit page)
  cmake_parse_arguments(PARSE_ARGV 2 arg "PROGRAMS" "" "")
  joinery_missing(missing joinery::asio ${arg_UNPARSED_ARGUMENTS})
  if(missing)
    joinery_skip(docs.${page} "it needs ${missing}")
    set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT "tests/docs/${page}_examples.cpp")
    return()
  endif()
  joinery_unit_file(docs.${page} joinery_docs_${unit} ${page}_examples.cpp "*/${page}_examples.*"
    ${arg_UNPARSED_ARGUMENTS})
  joinery_examples_of(${page} joinery_docs_${unit} -DPROGRAMS=${arg_PROGRAMS})
endfunction()

joinery_page(data archive joinery::sqlite)
joinery_page(data cache joinery::sqlite)
joinery_page(data coordination joinery::sqlite)
joinery_page(data types)
joinery_page(data engine)
joinery_page(data merkle)
joinery_page(data checkpoints)
joinery_page(data databases joinery::sqlite)
joinery_page(data encryption joinery::sodium joinery::sqlite joinery::zstd)
joinery_page(data etcd joinery::etcd joinery::curl)
joinery_page(data postgres joinery::postgres)
joinery_page(data queues joinery::redis)
joinery_page(data records joinery::sqlite)
joinery_page(data redis joinery::redis)
joinery_page(data s3 joinery::s3)
joinery_page(data storage joinery::sqlite)

joinery_page(runtime host joinery::sodium joinery::zlib)
joinery_page(runtime aggregates PROGRAMS)
joinery_page(runtime files joinery::zlib)
joinery_page(runtime finite-jobs joinery::zlib)
joinery_page(runtime formats joinery::zlib)
joinery_page(runtime jobs joinery::sqlite joinery::zlib PROGRAMS)
joinery_page(runtime kafka joinery::kafka)
joinery_page(runtime logs joinery::zlib)
joinery_page(runtime nats joinery::nats)
joinery_page(runtime own-connector)
joinery_page(runtime service joinery::sodium joinery_httplib PROGRAMS)
joinery_page(runtime sinks joinery::sqlite)
joinery_page(runtime time joinery::cctz)
joinery_page(runtime watches)

add_test(NAME docs.diagrams COMMAND "${PROJECT_SOURCE_DIR}/scripts/diagrams" --check)
set_tests_properties(docs.diagrams PROPERTIES LABELS docs)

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
