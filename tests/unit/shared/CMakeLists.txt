ppn_test(unit_shared_merge SOURCES rules_test.c worlds_test.c LINK ppn_node)
