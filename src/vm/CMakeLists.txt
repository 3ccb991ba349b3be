file(GLOB core CONFIGURE_DEPENDS core/*.c)
file(GLOB pure_net CONFIGURE_DEPENDS net/vm_address.c net/vm_dhcp.c net/vm_packet.c)
ppn_core(vm SOURCES ${core} ${pure_net} LINK ppn_base)
ppn_library(vm_json SOURCES json/vm_json.c json/vm_json_fields.c json/vm_manifest.c LINK ppn_os ppn_base PkgConfig::JANSSON)
file(GLOB shell CONFIGURE_DEPENDS net/*.c qemu/*.c guest/*.c disk/*.c host/*.c move/*.c replica/*.c)
list(REMOVE_ITEM shell ${pure_net} ${CMAKE_CURRENT_SOURCE_DIR}/guest/freeze_main.c)
ppn_library(vm_shell SOURCES ${shell}
    LINK ppn_vm ppn_vm_json ppn_image ppn_os ppn_base PkgConfig::JANSSON PkgConfig::SODIUM)
file(RELATIVE_PATH helpers ${CMAKE_INSTALL_FULL_SBINDIR} ${CMAKE_INSTALL_FULL_LIBEXECDIR}/ppn)
set_source_files_properties(disk/vm_img.c guest/vm_freeze.c
    PROPERTIES COMPILE_DEFINITIONS PPN_HELPERS_FROM_SBIN="${helpers}")

add_executable(ppn-freeze guest/freeze_main.c guest/vm_agent.c)
target_link_libraries(ppn-freeze PRIVATE ppn_os PkgConfig::JANSSON)
set_target_properties(ppn-freeze PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-freeze RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)
