ppn_test(unit_move SOURCES budget_test.c nonsense_test.c LINK ppn_move_core)
