ppn_test(unit_wire SOURCES codec_test.c channel_test.c firmware_test.c path_test.c samples.c samples_vm_care.c
    LINK ppn_failover_core ppn_monitor_core ppn_move_core ppn_replica_core)
