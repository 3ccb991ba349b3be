ppn_subject(shared LINK ppn_node_api)
