# The real ppn-relay on loopback, with members and others that a test makes up. tools/bench and
# tests/chaos use relay_peer, too.
add_executable(relay_peer relay_peer.c relay_peer_host.c)
target_link_libraries(relay_peer PRIVATE ppn_relay_control ppn_wg ppn_wire PkgConfig::SODIUM)
set_target_properties(relay_peer PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
ppn_check(relay_loopback TIMEOUT 120
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/loopback $<TARGET_FILE:relay_peer> $<TARGET_FILE:ppn-relay>)
set_tests_properties(relay_loopback PROPERTIES COST 100) # it takes long, so it starts first
