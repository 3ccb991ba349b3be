ppn_subject(replica LINK ppn_node_api)
