ppn_subject(monitor LINK ppn_state_key ppn_failover ppn_upgrade ppn_alert_json ppn_host_hardware ppn_problem_core)
ppn_starts_helpers(alert_channel.c)

ppn_library(alert_json SOURCES send/channel.c send/reply.c send/smart.c send/updates.c send/webhook.c
    LINK ppn_monitor_core ppn_input PkgConfig::JANSSON)

ppn_library(alert_disks SOURCES send/disks.c LINK ppn_alert_json ppn_os)

add_executable(ppn-alert send/apt.c send/deliver.c send/main.c)
target_link_libraries(ppn-alert PRIVATE ppn_alert_disks PkgConfig::CURL)
set_target_properties(ppn-alert PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-alert RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)
