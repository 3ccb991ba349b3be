ppn_test(unit_up_needs SOURCES up_needs_test.c LINK ppn_cli ppn_api)
