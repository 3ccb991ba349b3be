ppn_subject(address LINK ppn_node_api ppn_node_mesh)
ppn_starts_helpers(lan_guard.c)

add_executable(ppn-lan-guard guard/guard_main.c)
target_link_libraries(ppn-lan-guard PRIVATE ppn_address)
set_target_properties(ppn-lan-guard PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-lan-guard RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)
