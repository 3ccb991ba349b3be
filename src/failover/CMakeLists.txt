ppn_subject(failover LINK ppn_replica ppn_vpn ppn_wake)
