ppn_subject(failover LINK ppn_backup ppn_move ppn_replica ppn_vpn ppn_wake)
