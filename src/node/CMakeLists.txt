# Each part links without those below it in this file (tests/unit/layers). Only node.c and the files beside
# it know all of them.
ppn_library(node_pool
    SOURCES pool/guest_range.c pool/identity.c pool/labels.c pool/loans.c pool/members.c pool/options.c pool/pool.c pool/settings.c
    LINK ppn_admission ppn_gossip ppn_store ppn_os ppn_wire ppn_base PkgConfig::SODIUM)
ppn_library(node_peers
    SOURCES peers/link.c peers/peer_proof.c peers/peers.c peers/refusals.c
    LINK ppn_node_pool)
ppn_library(node_membership
    SOURCES membership/admin_pipe.c membership/clocks.c membership/gossip.c membership/join_client.c
        membership/join_hints.c membership/join_server.c membership/joins.c membership/key_turns.c membership/log.c
        membership/log_sync.c membership/rekey.c membership/time.c
    LINK ppn_node_peers)
ppn_library(node_mesh
    SOURCES mesh/bridge.c mesh/probe_requests.c mesh/fallback.c mesh/filter.c mesh/guests.c mesh/mesh.c mesh/networks.c mesh/paths.c
        mesh/paths_members.c mesh/paths_step.c mesh/relay.c
    LINK ppn_node_peers ppn_wg_shell ppn_wg ppn_relay_control ppn_bridge ppn_bridge_control ppn_vm_shell)
ppn_library(node_vms
    SOURCES vms/answering.c vms/assignment.c vms/autostart.c vms/directory.c vms/directory_find.c vms/domains.c vms/domains_text.c vms/groups.c vms/images.c vms/images_survey.c
        vms/lan.c vms/lan_address.c vms/moved.c vms/names.c vms/names_text.c vms/own_vms.c vms/placement_view.c vms/publication.c
        vms/publish.c vms/share.c vms/spawn.c vms/spawn_origin.c vms/spawn_target.c vms/vm_owner.c vms/vm_word.c
    LINK ppn_node_peers ppn_placement ppn_fleet ppn_vm ppn_vm_shell ppn_image ppn_api)
ppn_library(node_api
    SOURCES api/alarms.c api/events.c api/remote.c api/serve.c api/serve_admission.c api/serve_images.c
        api/serve_login.c api/serve_lost.c api/serve_vms.c api/serve_member.c api/serve_path.c api/serve_publish.c api/versions.c api/views.c
    LINK ppn_node_membership ppn_node_mesh ppn_node_vms ppn_api)
ppn_library(node
    SOURCES advertised.c founded.c host_facts.c node.c notify.c offer.c open_host_facts.c open_membership.c open_vms.c ports.c
        rejoin.c rejoin_command.c
    LINK ppn_node_api ppn_host)

add_executable(ppn-node main.c)
target_link_libraries(ppn-node PRIVATE ppn_node)
set_target_properties(ppn-node PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-node RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})
