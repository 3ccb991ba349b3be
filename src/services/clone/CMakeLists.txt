ppn_subject(clone LINK ppn_node_api)
