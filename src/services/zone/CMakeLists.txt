ppn_subject(zone LINK ppn_node_api)
