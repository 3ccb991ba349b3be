ppn_test(unit_restic SOURCES restic_test.c LINK ppn_restic_job)
