ppn_test(unit_wg SOURCES path_world.c path_test.c path_mtu_test.c path_quiet_test.c relay_test.c relay_vpn_test.c wg_test.c wg_path_test.c wg_random_test.c device_peers_test.c device_tools_test.c LINK ppn_wg ppn_wg_shell)

add_executable(wg_two_namespaces_end two_namespaces_end.c)
target_link_libraries(wg_two_namespaces_end PRIVATE ppn_wg_shell)
# Beside ppn-hold, where it looks for it.
set_target_properties(wg_two_namespaces_end PROPERTIES
    RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
add_dependencies(wg_two_namespaces_end ppn-hold)
ppn_check(wg_two_namespaces TIMEOUT 120
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/two-namespaces $<TARGET_FILE:wg_two_namespaces_end>)
set_tests_properties(wg_two_namespaces PROPERTIES SKIP_RETURN_CODE 77)

ppn_check(wg_hold TIMEOUT 60 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/hold $<TARGET_FILE:ppn-hold>)
