ppn_fuzz(wire_replica SOURCES wire_replica.c LINK ppn_replica_core)
