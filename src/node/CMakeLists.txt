# Each part links without those below it in this file (tests/unit/layers). Only node.c and the files beside
# it know all of them.
file(GLOB sources CONFIGURE_DEPENDS pool/*.c)
ppn_library(node_pool SOURCES ${sources}
    LINK ppn_admission ppn_ownership ppn_gossip ppn_input ppn_store ppn_os ppn_wire ppn_base PkgConfig::SODIUM
    PkgConfig::JANSSON)
file(GLOB sources CONFIGURE_DEPENDS peers/*.c)
ppn_library(node_peers SOURCES ${sources}
    LINK ppn_node_pool)
file(GLOB sources CONFIGURE_DEPENDS membership/*.c)
ppn_library(node_membership SOURCES ${sources}
    LINK ppn_node_peers)
file(GLOB sources CONFIGURE_DEPENDS mesh/*.c)
ppn_library(node_mesh SOURCES ${sources}
    LINK ppn_node_peers ppn_wg_shell ppn_wg ppn_relay_control ppn_bridge ppn_bridge_control ppn_vm_shell)
file(GLOB sources CONFIGURE_DEPENDS tasks/*.c)
ppn_library(node_tasks SOURCES ${sources}
    LINK ppn_node_pool PkgConfig::JANSSON)
file(GLOB sources CONFIGURE_DEPENDS transfer/*.c)
ppn_library(node_transfer SOURCES ${sources}
    LINK ppn_node_peers ppn_transfer ppn_os_sha256)
file(GLOB sources CONFIGURE_DEPENDS images/*.c)
ppn_library(node_images SOURCES ${sources}
    LINK ppn_node_transfer ppn_image ppn_api)
file(RELATIVE_PATH helpers ${CMAKE_INSTALL_FULL_SBINDIR} ${CMAKE_INSTALL_FULL_LIBEXECDIR}/ppn)
set_source_files_properties(images/images.c PROPERTIES COMPILE_DEFINITIONS PPN_HELPERS_FROM_SBIN="${helpers}")
file(GLOB sources CONFIGURE_DEPENDS keys/*.c)
ppn_library(node_keys SOURCES ${sources}
    LINK ppn_node_peers ppn_keys ppn_vm_shell)
file(GLOB sources CONFIGURE_DEPENDS vms/*.c)
ppn_library(node_vms SOURCES ${sources}
    LINK ppn_node_images ppn_node_keys ppn_node_tasks ppn_vm ppn_vm_shell ppn_host)
file(GLOB sources CONFIGURE_DEPENDS vms/spawn/*.c)
ppn_library(node_spawn SOURCES ${sources}
    LINK ppn_node_vms ppn_placement ppn_fleet)
file(GLOB sources CONFIGURE_DEPENDS alerts/*.c)
ppn_library(node_alerts SOURCES ${sources}
    LINK ppn_node_vms ppn_alert_json)
set_source_files_properties(alerts/outlet.c PROPERTIES COMPILE_DEFINITIONS PPN_HELPERS_FROM_SBIN="${helpers}")
file(GLOB sources CONFIGURE_DEPENDS figures/*.c)
ppn_library(node_figures SOURCES ${sources}
    LINK ppn_node_alerts ppn_figures ppn_host)
file(GLOB sources CONFIGURE_DEPENDS lease/*.c)
ppn_library(node_lease SOURCES ${sources}
    LINK ppn_node_vms ppn_lease)
file(GLOB sources CONFIGURE_DEPENDS reach/*.c)
ppn_library(node_reach SOURCES ${sources}
    LINK ppn_node_vms)
file(GLOB sources CONFIGURE_DEPENDS replica/*.c)
ppn_library(node_replica SOURCES ${sources}
    LINK ppn_node_membership ppn_node_spawn ppn_replica)
file(GLOB sources CONFIGURE_DEPENDS takeover/*.c)
ppn_library(node_takeover SOURCES ${sources}
    LINK ppn_node_replica ppn_node_reach ppn_node_tasks)
file(GLOB sources CONFIGURE_DEPENDS vms/copies/*.c)
if(sources)
    ppn_library(node_copies SOURCES ${sources}
        LINK ppn_node_membership ppn_node_spawn ppn_node_reach ppn_node_replica ppn_node_tasks ppn_move)
else()
    add_library(ppn_node_copies INTERFACE)
endif()
file(GLOB sources CONFIGURE_DEPENDS backup/*.c)
ppn_library(node_backup SOURCES ${sources}
    LINK ppn_node_copies ppn_backup ppn_restic)
set_source_files_properties(backup/restic.c PROPERTIES COMPILE_DEFINITIONS PPN_HELPERS_FROM_SBIN="${helpers}")
file(GLOB sources CONFIGURE_DEPENDS api/*.c)
ppn_library(node_api SOURCES ${sources}
    LINK ppn_node_alerts ppn_node_figures ppn_node_lease ppn_node_membership ppn_node_mesh ppn_node_spawn ppn_node_reach ppn_node_replica ppn_node_takeover ppn_node_copies ppn_node_backup ppn_api)
set_source_files_properties(api/page.c PROPERTIES COMPILE_DEFINITIONS PPN_HELPERS_FROM_SBIN="${helpers}")
file(GLOB sources CONFIGURE_DEPENDS *.c)
list(FILTER sources EXCLUDE REGEX "/main\\.c$")
ppn_library(node SOURCES ${sources}
    LINK ppn_node_api ppn_host)

add_executable(ppn-node main.c)
target_link_libraries(ppn-node PRIVATE ppn_node)
add_dependencies(ppn-node ppn-alert ppn-fence ppn-confine ppn-freeze ppn-backup ppn-sums)
set_target_properties(ppn-node PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-node RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})
