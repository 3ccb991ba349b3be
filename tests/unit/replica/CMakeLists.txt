ppn_test(unit_replica SOURCES choice_test.c LINK ppn_replica)
