ppn_test(unit_wake SOURCES wake_test.c LINK ppn_wake)
