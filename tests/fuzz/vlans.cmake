ppn_fuzz(vlans SOURCES vlans.c LINK ppn_model)
