ppn_subject(replica LINK ppn_node_api ppn_replica_core)
