file(GLOB core CONFIGURE_DEPENDS core/*.c scrub/core/*.c)
file(GLOB pure_net CONFIGURE_DEPENDS net/vm_address.c net/vm_dhcp.c net/vm_packet.c)
ppn_core(vm SOURCES ${core} ${pure_net} LINK ppn_model)
ppn_core(write_log SOURCES write_log/core/write_log_record.c write_log/core/write_log_scan.c
    write_log/core/write_log_sender.c LINK ppn_model)
file(GLOB replica_core CONFIGURE_DEPENDS replica/core/*.c)
ppn_core(replica_core SOURCES ${replica_core} LINK ppn_wire)
ppn_library(scrub_table SOURCES scrub/table/scrub_table.c LINK ppn_vm ppn_os PkgConfig::SODIUM)
ppn_library(vm_json SOURCES json/vm_json.c json/vm_manifest.c LINK ppn_qcow2 ppn_os ppn_model PkgConfig::JANSSON)
file(GLOB shell CONFIGURE_DEPENDS net/*.c qemu/*.c secret/*.c guest/*.c job/*.c disk/*.c host/*.c host/*/*.c
    arrival/*.c migrate/*.c increment/*.c replica/*.c
    stream/vm_stream_job.c write_log/vm_*.c scrub/vm_*.c)
list(REMOVE_ITEM shell ${pure_net} ${CMAKE_CURRENT_SOURCE_DIR}/guest/freeze_main.c
    ${CMAKE_CURRENT_SOURCE_DIR}/host/control/fence_main.c)
list(FILTER shell EXCLUDE REGEX "/vm_(chain|chain_files|check_main|sums_main|flatten_main|helper_child)\\.c$")
ppn_library(vm_shell SOURCES ${shell}
    LINK ppn_vm ppn_replica_core ppn_scrub_table ppn_vm_json ppn_vm_key ppn_qcow2_check ppn_image ppn_host ppn_os ppn_model PkgConfig::JANSSON PkgConfig::SODIUM)
ppn_starts_helpers(job/vm_img.c job/vm_helper.c guest/vm_freeze.c job/vm_sidecar.c)
include(uefi/uefi.cmake)

add_executable(ppn-freeze guest/freeze_main.c guest/vm_agent.c)
target_link_libraries(ppn-freeze PRIVATE ppn_os PkgConfig::JANSSON)
set_target_properties(ppn-freeze PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-freeze RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)

add_executable(ppn-fence host/control/fence_main.c)
target_link_libraries(ppn-fence PRIVATE ppn_os)
set_target_properties(ppn-fence PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-fence RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)

pkg_check_modules(SECCOMP REQUIRED IMPORTED_TARGET libseccomp)
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
pkg_check_modules(NBD REQUIRED IMPORTED_TARGET libnbd)
ppn_library(vm_chain SOURCES disk/vm_chain.c disk/vm_chain_files.c
    LINK ppn_qcow2 ppn_os ppn_model PkgConfig::ZLIB PkgConfig::ZSTD)
ppn_library(vm_stream SOURCES stream/vm_nbd_server.c stream/vm_stream.c stream/vm_stream_append.c stream/vm_stream_file.c
    LINK ppn_qcow2 ppn_os PkgConfig::ZSTD)
ppn_library(vm_confined SOURCES job/vm_helper_child.c ../lib/unpack/confine.c LINK PkgConfig::SECCOMP)

add_executable(ppn-sums increment/vm_sums_main.c increment/vm_sums_source.c increment/vm_checksums.c)
target_link_libraries(ppn-sums PRIVATE ppn_scrub_table ppn_vm_confined ppn_vm_chain ppn_vm_stream ppn_os_sha256 PkgConfig::SODIUM)
add_executable(ppn-flatten disk/vm_flatten_main.c)
target_link_libraries(ppn-flatten PRIVATE ppn_vm_confined ppn_vm_chain ppn_vm_stream ppn_os_sha256 PkgConfig::SODIUM)
add_executable(ppn-stream stream/helper/vm_stream_main.c stream/vm_stream_export.c stream/vm_stream_verify.c
    stream/helper/vm_stream_import.c increment/vm_checksums.c)
target_link_libraries(ppn-stream PRIVATE ppn_scrub_bitmap ppn_vm_confined ppn_vm_chain ppn_vm_stream PkgConfig::NBD)
set_target_properties(ppn-sums ppn-flatten ppn-stream PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-sums ppn-flatten ppn-stream RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)

add_executable(ppn-check disk/vm_check_main.c)
target_link_libraries(ppn-check PRIVATE ppn_vm_confined ppn_qcow2_check)
set_target_properties(ppn-check PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-check RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)

ppn_core(sector_owner SOURCES sectors/sector_owner.c sectors/stored_bitmap.c LINK ppn_qcow2 ppn_model)
add_executable(ppn-sectors sectors/sectors_main.c sectors/sectors_scan.c sectors/sectors_compare.c sectors/sectors_verify.c)
target_link_libraries(ppn-sectors PRIVATE ppn_sector_owner ppn_scrub_table ppn_vm_confined ppn_vm_chain ppn_vm_stream)
set_target_properties(ppn-sectors PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-sectors RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)

ppn_library(log_send_nbd SOURCES write_log/send/log_send_nbd.c LINK ppn_vm_stream)
add_executable(ppn-log-send write_log/send/log_send_main.c)
target_link_libraries(ppn-log-send PRIVATE ppn_log_send_nbd ppn_vm_confined ppn_write_log)
set_target_properties(ppn-log-send PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-log-send RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)

ppn_library(scrub_bitmap SOURCES scrub/table/scrub_bitmap.c LINK ppn_scrub_table PkgConfig::NBD)
add_executable(ppn-scrub scrub/helper/scrub_main.c scrub/helper/scrub_scan.c increment/vm_checksums.c)
target_link_libraries(ppn-scrub PRIVATE ppn_vm_confined ppn_vm_chain ppn_scrub_bitmap)
set_target_properties(ppn-scrub PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-scrub RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)

ppn_library(log_file SOURCES write_log/store/log_file.c LINK ppn_write_log ppn_os)
add_executable(ppn-log-store write_log/store/log_store_main.c write_log/store/log_probe.c write_log/store/log_receive.c
    write_log/store/log_replay.c)
target_link_libraries(ppn-log-store PRIVATE ppn_vm_confined ppn_vm_chain ppn_vm_stream ppn_log_file)
set_target_properties(ppn-log-store PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-log-store RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)
