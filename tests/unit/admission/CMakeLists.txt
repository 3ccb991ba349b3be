ppn_test(unit_admission
    SOURCES fixture.c entry_test.c joining_test.c authority_test.c caps_test.c peer_penalty_test.c join_limits_test.c policy_test.c rights_test.c log_test.c text_test.c alarms_test.c devices_test.c guests_test.c vms_test.c hostile_test.c
    LINK ppn_admission)
