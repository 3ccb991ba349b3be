ppn_subject(tasks_routes LINK ppn_node_api)
