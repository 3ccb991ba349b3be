ppn_test(unit_https SOURCES request_test.c LINK ppn_https_core)
