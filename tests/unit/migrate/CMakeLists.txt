ppn_test(unit_migrate SOURCES migrate_test.c LINK ppn_node)
target_compile_definitions(unit_migrate PRIVATE SAMPLES="${PROJECT_SOURCE_DIR}/tests/fuzz/corpus/legacy")
