# What the relay and the daemon that starts it say to each other.
ppn_library(relay_control SOURCES control.c LINK ppn_model)

add_executable(ppn-relay main.c)
target_link_libraries(ppn-relay PRIVATE ppn_relay_control ppn_wg ppn_wire ppn_os ppn_model)
set_target_properties(ppn-relay PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-relay RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})
