ppn_fuzz(wire_keys SOURCES wire_keys.c LINK ppn_wire)
