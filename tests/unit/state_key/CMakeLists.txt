ppn_test(unit_state_key SOURCES requests_test.c wrap_test.c LINK ppn_state_key_core ppn_state_key_wrap)
