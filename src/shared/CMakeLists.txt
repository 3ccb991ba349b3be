ppn_subject(shared LINK ppn_node_api)
target_link_libraries(ppn_shared_core PUBLIC PkgConfig::JANSSON PkgConfig::SODIUM)
