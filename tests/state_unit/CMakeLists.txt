# SPDX-License-Identifier: Apache-2.0
# JOINERY_EXTERN_STATE and JOINERY_COMPILE_STATE.
add_library(joinery_state_user OBJECT state_unit_test.cpp)
target_link_libraries(joinery_state_user PRIVATE doctest::doctest)
add_executable(joinery_state_unit cart.cpp)
target_link_libraries(joinery_state_unit PRIVATE joinery_state_user joinery_test_main)
joinery_precompile(joinery_state_user joinery_state_unit)
joinery_file_test(gossip.state_unit joinery_state_unit state_unit_test.cpp)

# The user's file defines none of the virtual functions through which the cores reach a state.
add_test(NAME gossip.state_unit_symbols
  COMMAND nm --demangle --defined-only $<TARGET_OBJECTS:joinery_state_user>)
set_tests_properties(gossip.state_unit_symbols PROPERTIES LABELS gossip
  FAIL_REGULAR_EXPRESSION "vtable for joinery::gossip::detail::(typed_|replica_state|stored_state)")
