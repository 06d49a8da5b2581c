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
if(has_service AND JOINERY_PROMETHEUS)
  set(can_scrape ON)
endif()
joinery_deploy_test(dashboard "${can_scrape}" "Prometheus, Python and examples/service"
  "${Python3_EXECUTABLE}" -B dashboard.py "$<TARGET_FILE:service>"
  "$<TARGET_FILE:joinery_example_15_shards>" "${JOINERY_PROMETHEUS}")
