ppn_test(unit_pool_restore SOURCES plan_test.c record_test.c LINK ppn_backup_settings)
target_compile_definitions(unit_pool_restore PRIVATE OFFICE="${PROJECT_SOURCE_DIR}/tests/fuzz/corpus/pool_restore/office")
