ppn_test(unit_schedule SOURCES offline_test.c expired_test.c forgery_test.c keep_test.c inventory_test.c plan_test.c
    proof_test.c setting_test.c ${PROJECT_SOURCE_DIR}/src/services/backup/state/loss_expired.c
    ${PROJECT_SOURCE_DIR}/src/services/backup/state/schedule_setting.c ${PROJECT_SOURCE_DIR}/src/services/backup/state/protection_disk.c
    LINK ppn_backup_core ppn_os ppn_vm PkgConfig::JANSSON)
ppn_test(unit_schedule_runner SOURCES runner_test.c LINK ppn_node)
foreach(replaced node_member_next node_member_alive node_member_by_name node_profile_by_id node_load_by_id
        node_repository_check_runner vm_host_is_off admission_identities admission_last_name)
    target_link_options(unit_schedule_runner PRIVATE LINKER:--wrap=${replaced})
endforeach()
