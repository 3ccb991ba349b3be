ppn_test(unit_tasks SOURCES tasks_test.c record_test.c LINK ppn_node_tasks)
target_link_options(unit_tasks PRIVATE LINKER:--wrap=store_commit LINKER:--wrap=os_timer_after)

ppn_test(unit_actions SOURCES actions_test.c LINK ppn_node ppn_web)
target_compile_definitions(unit_actions PRIVATE PPN_OPENAPI="${PROJECT_SOURCE_DIR}/docs/reference/openapi.yaml"
    PPN_RIGHTS="${CMAKE_CURRENT_SOURCE_DIR}/rights.txt")
