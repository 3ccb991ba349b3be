ppn_core(move SOURCES move_source.c move_target.c LINK ppn_base)
