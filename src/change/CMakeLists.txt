ppn_subject(change LINK ppn_failover)
