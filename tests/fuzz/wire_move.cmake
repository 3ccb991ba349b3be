ppn_fuzz(wire_move SOURCES wire_move.c LINK ppn_move_core)
