ppn_test(unit_admission
    SOURCES fixture.c entry_test.c joining_test.c newcomer_test.c authority_test.c caps_test.c peer_penalty_test.c join_limits_test.c policy_test.c recovery_test.c releases_test.c rights_test.c log_test.c text_test.c alarms_test.c devices_test.c guests_test.c vms_test.c hostile_test.c
    LINK ppn_admission)
# caps_test.c counts the folds from scratch.
target_link_options(unit_admission PRIVATE -Wl,--wrap=admission_fold_all)
