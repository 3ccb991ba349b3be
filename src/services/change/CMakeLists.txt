ppn_subject(change LINK ppn_backup ppn_failover)
