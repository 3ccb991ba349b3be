ppn_fuzz(wire_lease SOURCES wire_lease.c LINK ppn_failover_core)
