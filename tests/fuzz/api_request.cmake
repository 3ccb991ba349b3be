ppn_fuzz(api_request SOURCES api_request.c LINK ppn_node)
