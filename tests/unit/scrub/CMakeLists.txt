ppn_test(unit_scrub SOURCES rules_test.c formats_test.c LINK ppn_scrub)
