# SPDX-License-Identifier: Apache-2.0
# The files of deploy/, and the procedures of docs/operate.
find_package(Python3 3.9 COMPONENTS Interpreter)
find_program(JOINERY_PROMTOOL promtool)
find_program(JOINERY_PROMETHEUS prometheus)
find_program(JOINERY_SYSTEMD_ANALYZE systemd-analyze)
mark_as_advanced(JOINERY_PROMTOOL JOINERY_PROMETHEUS JOINERY_SYSTEMD_ANALYZE)
joinery_missing(missing joinery::asio joinery::sodium joinery_httplib)
if(Python3_FOUND AND JOINERY_EXAMPLES AND NOT missing)
  set(has_service ON)
endif()

# joinery_deploy_test(<name> <can run> <what it needs> <command>...)
function(joinery_deploy_test name can_run needs)
  if(NOT can_run)
    joinery_skip(deploy.${name} "it needs ${needs}")
    return()
  endif()
  add_test(NAME deploy.${name} COMMAND ${ARGN} WORKING_DIRECTORY "${CMAKE_CURRENT_SOURCE_DIR}")
  set_tests_properties(deploy.${name} PROPERTIES LABELS deploy TIMEOUT 600)
endfunction()

joinery_deploy_test(alerts "${JOINERY_PROMTOOL}" promtool
  "${JOINERY_PROMTOOL}" test rules alerts_test.yml)
joinery_deploy_test(unit "${JOINERY_SYSTEMD_ANALYZE}" systemd-analyze
  sh unit.sh "${JOINERY_SYSTEMD_ANALYZE}")
joinery_deploy_test(runbook "${has_service}" "Python and examples/service"
  "${Python3_EXECUTABLE}" -B runbook.py "$<TARGET_FILE:service>")
joinery_deploy_test(churn "${has_service}" "Python and examples/service"
  "${Python3_EXECUTABLE}" -B churn.py "$<TARGET_FILE:service>")

# The members that adopt a label are those of release 0.4, if the checkout has its history.
set(release "${CMAKE_CURRENT_BINARY_DIR}/0.4")
if(has_service AND NOT EXISTS "${release}")
  execute_process(COMMAND git archive "--output=${release}.tar" 42f7173a include examples/service
    WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}" RESULT_VARIABLE failed ERROR_QUIET)
  if(NOT failed)
    file(ARCHIVE_EXTRACT INPUT "${release}.tar" DESTINATION "${release}")
  endif()
endif()
set(labels "${Python3_EXECUTABLE}" -B labels.py "$<TARGET_FILE:service>")
if(has_service AND EXISTS "${release}")
  add_executable(service_0_4 "${release}/examples/service/main.cpp")
  target_include_directories(service_0_4 BEFORE PRIVATE "${release}/include")
  target_compile_options(service_0_4 PRIVATE -O0 -g0)
  target_link_libraries(service_0_4 PRIVATE
    joinery::joinery joinery::asio joinery::sodium joinery_httplib)
  set_target_properties(service_0_4 PROPERTIES EXPORT_COMPILE_COMMANDS OFF)
  joinery_deploy_test(labels_from_0_4 ON "" ${labels} "$<TARGET_FILE:service_0_4>")
else()
  joinery_deploy_test(labels "${has_service}" "Python and examples/service"
    ${labels} "$<TARGET_FILE:service>")
endif()

if(has_service AND JOINERY_PROMETHEUS)
  set(can_scrape ON)
endif()
joinery_deploy_test(dashboard "${can_scrape}" "Prometheus, Python and examples/service"
  "${Python3_EXECUTABLE}" -B dashboard.py "$<TARGET_FILE:service>"
  "$<TARGET_FILE:joinery_example_15_shards>" "${JOINERY_PROMETHEUS}")
