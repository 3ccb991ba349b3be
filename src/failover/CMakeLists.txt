ppn_subject(failover LINK ppn_replica)
