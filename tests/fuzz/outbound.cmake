ppn_fuzz(outbound SOURCES outbound.c LINK ppn_model)
