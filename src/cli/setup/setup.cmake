# ppn setup reads invites and paths with the code that ppn-node uses for them.
target_link_libraries(ppn_cli PUBLIC ppn_node_pool ppn_host)
