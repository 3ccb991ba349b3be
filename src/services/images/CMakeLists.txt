ppn_subject(images_routes LINK ppn_node_api)
