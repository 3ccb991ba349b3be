ppn_test(unit_schedule SOURCES keep_test.c plan_test.c proof_test.c LINK ppn_backup ppn_vm)
