ppn_test(unit_placement SOURCES placement_test.c herding_test.c what_if_test.c LINK ppn_placement)
