ppn_subject(pcs LINK ppn_node_api)
