# Each part links without those below it in this file (tests/unit/layers).
file(GLOB sources CONFIGURE_DEPENDS pool/*.c)
ppn_library(node_pool SOURCES ${sources}
    LINK ppn_shared_core ppn_admission ppn_ownership ppn_gossip ppn_input ppn_store ppn_os ppn_wire ppn_model PkgConfig::SODIUM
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
    LINK ppn_node_pool ppn_advice_json)
file(GLOB sources CONFIGURE_DEPENDS transfer/*.c)
ppn_library(node_transfer SOURCES ${sources}
    LINK ppn_node_peers ppn_transfer ppn_os_sha256)
file(GLOB sources CONFIGURE_DEPENDS images/*.c)
ppn_library(node_images SOURCES ${sources}
    LINK ppn_node_transfer ppn_image ppn_api)
add_subdirectory(keys)
file(GLOB sources CONFIGURE_DEPENDS vms/*.c)
ppn_library(node_vms SOURCES ${sources}
    LINK ppn_node_images ppn_node_keys ppn_node_tasks ppn_vm ppn_vm_shell ppn_host)
file(GLOB sources CONFIGURE_DEPENDS vms/spawn/*.c)
ppn_library(node_spawn SOURCES ${sources}
    LINK ppn_node_vms ppn_placement ppn_fleet)
file(GLOB sources CONFIGURE_DEPENDS reach/*.c)
ppn_library(node_reach SOURCES ${sources}
    LINK ppn_node_vms ppn_placement resolv)
file(GLOB sources CONFIGURE_DEPENDS api/*.c)
ppn_library(node_api SOURCES ${sources}
    LINK ppn_node_membership ppn_node_spawn ppn_node_reach ppn_api)
ppn_starts_helpers(images/images.c)
