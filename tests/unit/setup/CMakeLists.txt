ppn_test(unit_setup SOURCES settings_test.c survey_test.c swap_tables_test.c ../input/files.c LINK ppn_cli)
