# ppn setup reads invites and paths with the code that ppn-node uses for them.
target_link_libraries(ppn_cli PUBLIC ppn_node_pool ppn_host)

# ppn enroll sends remote.sh to the other machine, so the program holds its bytes.
file(READ ${CMAKE_CURRENT_LIST_DIR}/remote.sh script HEX)
string(REGEX REPLACE "(..)" "0x\\1," script ${script})
file(CONFIGURE OUTPUT generated/remote_sh.inc CONTENT "${script}\n")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/remote.sh)
target_include_directories(ppn_cli PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/generated)
