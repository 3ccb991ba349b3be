add_executable(vm_replica_target target_main.c target_rig.c damage_test.c faults_test.c increments_test.c sums_test.c
               append_test.c log_test.c redo_test.c ../vm/move_rig.c)
target_link_libraries(vm_replica_target PRIVATE ppn_vm_shell ppn_vm_stream ppn_write_log)
add_dependencies(vm_replica_target ppn-confine ppn-sums ppn-stream ppn-log-store)
# Its helpers are found beside the program.
set_target_properties(vm_replica_target PROPERTIES RUNTIME_OUTPUT_DIRECTORY $<TARGET_FILE_DIR:ppn-confine>)
ppn_check(vm_replica_target COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/vm-replica-target $<TARGET_FILE:vm_replica_target>)
set_tests_properties(vm_replica_target PROPERTIES COST 100) # it takes long, so it starts first
ppn_check(vm_replica_target_append COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/vm-replica-target $<TARGET_FILE:vm_replica_target> append)
ppn_check(vm_replica_target_log COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/vm-replica-target $<TARGET_FILE:vm_replica_target> log)
ppn_check(vm_replica_target_redo COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/vm-replica-target $<TARGET_FILE:vm_replica_target> redo)

add_executable(vm_sync_kill sync_kill.c sync_kill_load.c sync_kill_power.c ../vm/move_rig.c ../vm/track_rig.c)
target_link_libraries(vm_sync_kill PRIVATE ppn_vm_shell ppn_replica_core)
add_dependencies(vm_sync_kill ppn-check ppn-confine ppn-sums ppn-stream ppn-log-send ppn-log-store)
set_target_properties(vm_sync_kill PROPERTIES RUNTIME_OUTPUT_DIRECTORY $<TARGET_FILE_DIR:ppn-confine>)

ppn_test(unit_log_file SOURCES log_file_test.c ../../fuzz/write_log.c LINK ppn_log_file)
target_compile_definitions(unit_log_file PRIVATE SAMPLE="${PROJECT_SOURCE_DIR}/tests/fuzz/corpus/write_log/records")

ppn_test(unit_replica_target SOURCES formats_test.c recovery_test.c snapshots_test.c update_snapshots_test.c ../../fuzz/vm_replica.c LINK ppn_vm_shell ppn_vm_chain)
target_compile_definitions(unit_replica_target PRIVATE SAMPLES="${PROJECT_SOURCE_DIR}/tests/fuzz/corpus/vm_replica")
ppn_test(unit_stream SOURCES stream_test.c LINK ppn_vm_stream)
