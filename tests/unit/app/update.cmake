ppn_test(unit_app_update SOURCES update_test.c LINK ppn_app_core)
