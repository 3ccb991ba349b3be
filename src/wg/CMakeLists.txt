ppn_core(wg SOURCES path.c path_answer.c path_current.c path_mtu.c path_quiet.c path_candidates.c path_replay_window.c relay/mac1.c relay/relay.c relay/relay_bind.c relay/relay_vpn.c wg.c wg_diff.c wg_session.c wg_singles.c LINK ppn_model)
ppn_library(wg_shell SOURCES device.c device_peers.c device_reader.c device_system.c device_tools.c LINK ppn_wg ppn_os PkgConfig::SODIUM)

add_executable(ppn-hold hold_main.c)
target_link_libraries(ppn-hold PRIVATE ppn_os)
set_target_properties(ppn-hold PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-hold RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})

add_subdirectory(relay)
add_subdirectory(bridge)
