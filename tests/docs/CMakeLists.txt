# SPDX-License-Identifier: Apache-2.0
add_compile_options(-O0) # to optimise these tests takes longer than to run them

# joinery_page(<page> <library>...): the examples of docs/<page>.md, compiled and run as they stand
# there, after what <page>_examples.cpp says. Left out if a library is missing.
function(joinery_page page)
  joinery_missing(missing ${ARGN})
  if(missing)
    message(STATUS "The examples of docs/${page}.md are not tested: they need ${missing}")
    set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT "tests/docs/${page}_examples.cpp")
    return()
  endif()
  set(text "${PROJECT_SOURCE_DIR}/docs/${page}.md")
  set(examples "${CMAKE_CURRENT_BINARY_DIR}/${page}_examples.inc")
  add_custom_command(OUTPUT "${examples}"
    COMMAND "${CMAKE_COMMAND}" "-DPAGE=${text}" "-DOUT=${examples}"
      -P "${CMAKE_CURRENT_SOURCE_DIR}/extract.cmake"
    DEPENDS "${text}" extract.cmake)
  set(program joinery_docs_${page})
  add_executable(${program} ${page}_examples.cpp "${examples}")
  target_include_directories(${program} PRIVATE "${CMAKE_CURRENT_BINARY_DIR}"
    "${PROJECT_SOURCE_DIR}/tests")
  target_link_libraries(${program} PRIVATE joinery::joinery joinery_test_main joinery_dev ${ARGN})
  joinery_precompile(${program})
  add_test(NAME docs.${page} COMMAND ${program})
  set_tests_properties(docs.${page} PROPERTIES LABELS docs TIMEOUT 300)
endfunction()

joinery_page(archive joinery::sqlite)
joinery_page(cache joinery::sqlite)
joinery_page(crdt)
joinery_page(coordination joinery::sqlite)
joinery_page(databases joinery::testing joinery::sqlite)
joinery_page(encryption joinery::asio joinery::sodium joinery::sqlite joinery::zstd)
joinery_page(etcd joinery::etcd joinery::curl)
joinery_page(extras joinery::asio joinery::sodium joinery::zlib)
joinery_page(files joinery::zlib)
joinery_page(formats joinery::zlib)
joinery_page(logs joinery::zlib)
if(JOINERY_ALL_TESTS) # it compiles a whole worker, as examples/14_log_analytics.cpp does
  joinery_page(jobs joinery::asio joinery::sqlite joinery::zlib)
endif()
joinery_page(queues joinery::redis)
joinery_page(records joinery::testing joinery::sqlite)
joinery_page(redis joinery::redis)
joinery_page(redlock joinery::redis)
joinery_page(postgres joinery::postgres)
joinery_page(s3 joinery::s3)
joinery_page(service joinery::asio joinery::sodium joinery_httplib)
joinery_page(sinks joinery::testing joinery::kafka joinery::postgres joinery::sqlite)
joinery_page(sources joinery::testing joinery::kafka joinery::nats joinery::zlib)
joinery_page(storage joinery::testing joinery::sqlite)

# The site, as scripts/docs writes it, where its tools are installed.
find_program(JOINERY_DOXYGEN doxygen)
mark_as_advanced(JOINERY_DOXYGEN)
execute_process(COMMAND /usr/bin/python3 -c "import sphinx, myst_parser, furo"
  RESULT_VARIABLE sphinx OUTPUT_QUIET ERROR_QUIET)
if(JOINERY_DOXYGEN AND sphinx EQUAL 0)
  add_test(NAME docs.site COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/site.py"
    "${PROJECT_SOURCE_DIR}/scripts/docs" "${CMAKE_CURRENT_BINARY_DIR}/site")
  set_tests_properties(docs.site PROPERTIES LABELS docs TIMEOUT 1200)
endif()
