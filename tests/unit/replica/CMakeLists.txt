ppn_test(unit_replica SOURCES choice_test.c codec_test.c target_test.c missing_test.c nonsense_test.c report_test.c source_test.c sync_test.c timeline_test.c LINK ppn_replica_core)
