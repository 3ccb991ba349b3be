ppn_subject(vpn LINK ppn_address ppn_node_api ppn_node_mesh ppn_pcs)
