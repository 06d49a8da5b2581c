# SPDX-License-Identifier: Apache-2.0
# The plain types of docs/core/how-types-work.md beside the real ones.
add_executable(joinery_docs_plain_types plain_types.cpp)
joinery_examples_of(how-types-work docs/core/how-types-work.md joinery_docs_plain_types
  -DTOGETHER=ON)
target_link_libraries(joinery_docs_plain_types PRIVATE
  joinery::gossip joinery_test_main joinery_dev)
add_test(NAME docs.plain_types COMMAND joinery_docs_plain_types)
set_tests_properties(docs.plain_types PROPERTIES LABELS docs
  FAIL_REGULAR_EXPRESSION "test cases: +0 \\|")
