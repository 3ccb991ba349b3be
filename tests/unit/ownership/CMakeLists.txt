ppn_test(unit_ownership SOURCES grant_test.c listing_test.c removal_test.c table_test.c LINK ppn_ownership)
ppn_test(unit_owners SOURCES claim_test.c machines.c records_test.c ../admission/fixture.c LINK ppn_node)
foreach(replaced node_peers_send node_link_peer node_link_send node_exchange_open node_exchange_close
        node_exchange_is_open node_gossip_member node_member_alive node_member_may_hear node_settled
        node_own_vms_host vm_host_list vm_host_find vm_host_own vm_host_untrash vm_host_held
        vm_host_kill node_directory_confirm node_directory_lacks node_vm_each
        node_own_vms_add_describer node_own_vms_remove_describer node_own_vms_described)
    target_link_options(unit_owners PRIVATE LINKER:--wrap=${replaced})
endforeach()
