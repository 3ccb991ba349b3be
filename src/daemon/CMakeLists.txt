file(GLOB sources CONFIGURE_DEPENDS *.c)
list(FILTER sources EXCLUDE REGEX "/main\\.c$")
ppn_library(node SOURCES ${sources}
    LINK ppn_app ppn_backup_settings ppn_change ppn_devices_api ppn_encryption_api ppn_files ppn_history ppn_images_routes
         ppn_members ppn_monitor ppn_move ppn_scrub ppn_sealing ppn_selftest ppn_shared ppn_tasks_routes ppn_trash ppn_usb
         ppn_vms_routes ppn_host)

add_executable(ppn-node main.c)
target_link_libraries(ppn-node PRIVATE ppn_node)
add_dependencies(ppn-node ppn-alert ppn-certify ppn-passkey ppn-fence ppn-lan-guard ppn-files ppn-confine ppn-freeze ppn-backup ppn-check ppn-sums ppn-scrub ppn-flatten ppn-sectors ppn-stream ppn-log-send ppn-log-store)
set_target_properties(ppn-node PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-node RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})
