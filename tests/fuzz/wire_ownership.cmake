ppn_fuzz(wire_ownership SOURCES wire_ownership.c LINK ppn_wire ppn_ownership)
