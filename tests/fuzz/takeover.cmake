ppn_fuzz(takeover SOURCES takeover.c LINK ppn_failover)
