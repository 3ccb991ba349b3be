ppn_test(unit_alert SOURCES input_test.c server_test.c notifier_test.c wear_test.c LINK ppn_alert_json ppn_wire)
add_executable(ppn-alert-sim worlds.c)
target_link_libraries(ppn-alert-sim PRIVATE ppn_monitor_core ppn_wire)
ppn_check(unit_alert_worlds COMMAND ppn-alert-sim 100)

ppn_test(unit_shared SOURCES shared_test.c ../admission/fixture.c LINK ppn_node)
foreach(replaced node_peers_send node_member_alive node_member_may_hear)
    target_link_options(unit_shared PRIVATE LINKER:--wrap=${replaced})
endforeach()
