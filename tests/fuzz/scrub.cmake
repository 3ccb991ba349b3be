ppn_fuzz(scrub SOURCES scrub.c LINK ppn_scrub)
