ppn_subject(https LINK ppn_node_api ppn_people)
ppn_starts_helpers(authority.c)

add_executable(ppn-certify certify/main.c)
target_link_libraries(ppn-certify PRIVATE ppn_os PkgConfig::JANSSON PkgConfig::OPENSSL)
set_target_properties(ppn-certify PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-certify RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)
