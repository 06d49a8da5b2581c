# SPDX-License-Identifier: Apache-2.0
# The files of deploy/, and the procedures of the runbooks.
find_package(Python3 3.15 COMPONENTS Interpreter)
find_program(JOINERY_PROMTOOL promtool)
find_program(JOINERY_PROMETHEUS prometheus)
find_program(JOINERY_SYSTEMD_ANALYZE systemd-analyze)
mark_as_advanced(JOINERY_PROMTOOL JOINERY_PROMETHEUS JOINERY_SYSTEMD_ANALYZE)
joinery_missing(missing joinery::asio joinery::sodium joinery_httplib)
if(Python3_FOUND AND JOINERY_EXAMPLES AND NOT missing)
  set(has_service ON)
endif()

# So that building this folder alone builds all that its tests run.
add_custom_target(joinery_deploy_examples ALL DEPENDS $<TARGET_NAME_IF_EXISTS:service>
  $<TARGET_NAME_IF_EXISTS:processor> $<TARGET_NAME_IF_EXISTS:joinery_example_15_shards>)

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

# Upgrades begin with the examples of release 0.9, if the checkout has its history.
set(release "${CMAKE_CURRENT_BINARY_DIR}/0.9")
if(has_service AND NOT EXISTS "${release}/examples/processor")
  execute_process(COMMAND git archive "--output=${release}.tar" 630aeaba
    include examples/service examples/processor
    WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}" RESULT_VARIABLE failed ERROR_QUIET)
  if(NOT failed)
    file(ARCHIVE_EXTRACT INPUT "${release}.tar" DESTINATION "${release}")
  endif()
endif()
set(labels "${Python3_EXECUTABLE}" -B labels.py "$<TARGET_FILE:service>")
if(has_service AND EXISTS "${release}")
  add_executable(service_0_9 "${release}/examples/service/main.cpp")
  target_include_directories(service_0_9 BEFORE PRIVATE "${release}/include")
  target_compile_options(service_0_9 PRIVATE -O0 -g0)
  target_link_libraries(service_0_9 PRIVATE
    joinery::joinery joinery::asio joinery::sodium joinery_httplib)
  set_target_properties(service_0_9 PROPERTIES EXPORT_COMPILE_COMMANDS OFF)
  joinery_deploy_test(labels_from_0_9 ON "" ${labels} "$<TARGET_FILE:service_0_9>")
  joinery_deploy_test(encryption_from_0_9 ON "" "${Python3_EXECUTABLE}" -B encryption_upgrade.py
    "$<TARGET_FILE:service>" "$<TARGET_FILE:service_0_9>")
else()
  joinery_deploy_test(labels "${has_service}" "Python and examples/service"
    ${labels} "$<TARGET_FILE:service>")
endif()

if(has_service AND JOINERY_PROMETHEUS AND TARGET joinery_consumer_worker)
  set(can_scrape ON)
  add_dependencies(joinery_deploy_examples joinery_example_25_sessions)
endif()
joinery_deploy_test(dashboard "${can_scrape}" "Prometheus, Python, examples/service and example 25"
  "${Python3_EXECUTABLE}" -B dashboard.py "$<TARGET_FILE:service>"
  "$<TARGET_FILE:joinery_example_15_shards>"
  "${PROJECT_BINARY_DIR}/examples/joinery_example_25_sessions" "${JOINERY_PROMETHEUS}")

# joinery_processor_test(<name> <can run> <what else it needs> <script> <argument>...)
function(joinery_processor_test name can_run needs script)
  if(NOT Python3_FOUND OR NOT JOINERY_EXAMPLES OR NOT LINUX OR NOT joinery_asio_FOUND
      OR NOT joinery_sqlite_FOUND)
    set(can_run OFF)
  endif()
  joinery_deploy_test(${name} "${can_run}" "Python and examples/processor${needs}"
    "${Python3_EXECUTABLE}" -B ${script} "$<TARGET_FILE:processor>" ${ARGN})
  if(can_run)
    set_tests_properties(deploy.${name} PROPERTIES SKIP_RETURN_CODE 77
      ENVIRONMENT "PYTHONPATH=${PROJECT_SOURCE_DIR}/examples/demos/checkpoints")
  endif()
endfunction()

joinery_processor_test(checkpointer_rollout ON "" checkpointer_rollout.py)
joinery_processor_test(checkpointer_adoption ON "" checkpointer_adoption.py)
joinery_processor_test(checkpointer_backup ON "" checkpointer_restore.py backup)
joinery_processor_test(checkpointer_failover "${joinery_postgres_FOUND}" " with libpq"
  checkpointer_restore.py failover)

if(has_service AND EXISTS "${release}" AND LINUX AND joinery_sqlite_FOUND)
  add_executable(processor_0_9 "${release}/examples/processor/main.cpp")
  target_include_directories(processor_0_9 BEFORE PRIVATE "${release}/include")
  target_compile_options(processor_0_9 PRIVATE -O0 -g0)
  target_link_libraries(processor_0_9 PRIVATE joinery::joinery joinery::asio joinery::sqlite)
  set_target_properties(processor_0_9 PROPERTIES EXPORT_COMPILE_COMMANDS OFF)
  joinery_processor_test(checkpointer_from_0_9 ON "" checkpointer_upgrade.py
    "$<TARGET_FILE:processor_0_9>")
endif()
