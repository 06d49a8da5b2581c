# SPDX-License-Identifier: Apache-2.0
# COMPILE, a command with | between its words, fails, and the first error that it tells has WORDS.
string(REPLACE "|" ";" compile "${COMPILE}")
execute_process(COMMAND ${compile} RESULT_VARIABLE result ERROR_VARIABLE told)
if(result EQUAL 0)
  message(FATAL_ERROR "This compiles")
endif()
string(REGEX MATCH "error: [^\n]*" first "${told}")
string(FIND "${first}" "${WORDS}" at)
if(at EQUAL -1)
  message(FATAL_ERROR "The first error lacks `${WORDS}`:\n${told}")
endif()
