ppn_test(unit_steps SOURCES commands_test.c wording_test.c LINK ppn_cli)
ppn_check(unit_steps_messages COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check-messages ${PROJECT_SOURCE_DIR})
