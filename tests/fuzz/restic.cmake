ppn_fuzz(restic SOURCES restic.c LINK ppn_restic_job)
