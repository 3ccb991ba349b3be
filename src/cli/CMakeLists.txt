file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
list(FILTER sources EXCLUDE REGEX "/main\\.c$")
ppn_library(cli SOURCES ${sources}
    LINK ppn_admin ppn_authority ppn_api_client ppn_api_words ppn_vm_json ppn_vm_key ppn_state_key_wrap ppn_backup_core ppn_restic ppn_wire ppn_host ppn_os ppn_model PkgConfig::CURL PkgConfig::JANSSON
         PkgConfig::SODIUM PkgConfig::QRENCODE crypt ppn_app_recipe ppn_problem_json ppn_report ppn_host_hardware ppn_alert_disks
         ppn_upgrade_core)

add_executable(ppn main.c)
target_link_libraries(ppn PRIVATE ppn_cli)
set_target_properties(ppn PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})

file(GLOB parts CONFIGURE_DEPENDS */*.cmake)
foreach(part ${parts})
    include(${part})
endforeach()
