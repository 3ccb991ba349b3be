ppn_subject(wake LINK ppn_node_api ppn_node_reach)
