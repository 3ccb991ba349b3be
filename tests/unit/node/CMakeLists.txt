ppn_test(unit_node SOURCES assignment_test.c clocks_test.c domains_test.c encrypted_test.c filter_test.c guest_range_test.c history_test.c identity_test.c joins_test.c key_turns_test.c labels_test.c log_test.c ../admission/fixture.c names_test.c options_test.c proof_test.c publication_test.c refusals_test.c relay_key_test.c share_test.c offer_test.c next_endpoint_test.c untrusted_advice_test.c verdict_test.c vm_owner_test.c LINK ppn_node)
ppn_test(unit_rejoin SOURCES rejoin_test.c ../store/store_faults.c LINK ppn_node TIMEOUT 300)
ppn_test(unit_spawn_target SOURCES spawn_target_test.c LINK ppn_node)
foreach(replaced vm_host_find vm_host_disown node_spawn_event node_spawn_core node_images_store
        image_store_by_hash node_member_operates node_member_now node_member_was vm_host_is_off node_images_fetch node_images_fetch_cancel
        vm_host_list vm_host_snapshot_bytes fleet_hold_next node_member_name node_images_pins)
    target_link_options(unit_spawn_target PRIVATE LINKER:--wrap=${replaced})
endforeach()
ppn_test(unit_alarms SOURCES alarms_test.c ../admission/fixture.c LINK ppn_node)
ppn_test(unit_advertised SOURCES advertised_test.c LINK ppn_node)
target_link_options(unit_advertised PRIVATE LINKER:--wrap=os_resolve LINKER:--wrap=os_timer_after)
ppn_test(unit_peers SOURCES peers_test.c LINK ppn_node)
foreach(replaced os_now os_timer_after os_listener_open os_frames_connect os_frames_send os_frames_congested
        os_frames_close node_member_address node_proof_check os_listener_release node_member_by_address os_frames_adopt)
    target_link_options(unit_peers PRIVATE LINKER:--wrap=${replaced})
endforeach()
ppn_test(unit_node_directory SOURCES directory_test.c LINK ppn_node)
foreach(replaced node_member_by_id node_vm_assigned node_vm_disowned node_own_vms_list node_own_vms_host vm_host_find
        vm_host_publications store_scan store_get store_view_put node_gossip_member node_member_load node_vm_list_digest node_exchange_open)
    target_link_options(unit_node_directory PRIVATE LINKER:--wrap=${replaced})
endforeach()
ppn_test(unit_publish SOURCES publish_test.c lan_address_test.c LINK ppn_node)
foreach(replaced node_rights node_own_vms_host vm_host_publications node_publication_counts node_lan_search
        os_net_addresses os_net_lan_interface os_arp_hold os_arp_announce os_arp_close)
    target_link_options(unit_publish PRIVATE LINKER:--wrap=${replaced})
endforeach()
ppn_test(unit_proxy SOURCES proxy_test.c LINK ppn_node)
foreach(replaced access node_rights os_listen_tcp os_supervisor_init os_supervisor_run os_supervisor_restart
        kill os_process_start_ticks os_supervisor_stop os_child_pid os_child_abandon os_now os_timer_at os_process_is_root os_file_exchange)
    target_link_options(unit_proxy PRIVATE LINKER:--wrap=${replaced})
endforeach()
ppn_test(unit_answered SOURCES answered_test.c ../admission/fixture.c LINK ppn_node)
foreach(replaced node_publication_each node_vm_by_id node_own_vms_host vm_host_answer vm_host_find vm_host_publications vm_host_publish
        vm_host_written node_publication_check os_net_addresses os_net_lan_interface os_arp_hold
        os_arp_announce node_domains_serve)
    target_link_options(unit_answered PRIVATE LINKER:--wrap=${replaced})
endforeach()
ppn_test(unit_log_sync SOURCES log_confirm_test.c log_sync_test.c ../admission/fixture.c LINK ppn_node)
foreach(replaced node_peers_send node_link_peer node_log_batch node_log_latest node_log_set_latest node_time_ask
        store_get_copy store_view_put)
    target_link_options(unit_log_sync PRIVATE LINKER:--wrap=${replaced})
endforeach()
ppn_test(unit_join_client SOURCES join_client_test.c ../admission/fixture.c LINK ppn_node)
foreach(replaced realloc os_timer_after os_resolve os_stream_connect os_stream_write os_stream_close wire_channel_send
        wire_channel_receive store_scan store_commit node_time_now node_settings_save)
    target_link_options(unit_join_client PRIVATE LINKER:--wrap=${replaced})
endforeach()
ppn_test(unit_moving SOURCES handover_test.c moving_test.c ../admission/fixture.c LINK ppn_node)
foreach(replaced node_profile_by_id node_member_alive node_publication_each node_vm_each node_directory_listed)
    target_link_options(unit_moving PRIVATE LINKER:--wrap=${replaced})
endforeach()
target_sources(unit_node PRIVATE internal_domain_test.c outlook_test.c takeover_test.c)
ppn_test(unit_rpc SOURCES rpc_test.c LINK ppn_node_api)
foreach(replaced node_exchange_open node_exchange_send node_exchange_close)
    target_link_options(unit_rpc PRIVATE LINKER:--wrap=${replaced})
endforeach()
ppn_test(unit_sealed SOURCES sealed_test.c LINK ppn_node)
foreach(replaced node_member_next node_directory_listed node_sealing_state node_sealing_policy
        node_sealing_confirmed node_keys_sealed node_keys_fit node_device_sees_page admission_device_at
        admission_device_addresses api_request_route api_request_asker api_request_guard)
    target_link_options(unit_sealed PRIVATE LINKER:--wrap=${replaced})
endforeach()
ppn_test(unit_orphans SOURCES orphans_test.c LINK ppn_failover)
foreach(replaced os_now os_timer_init os_timer_after os_timer_stop node_member_next node_member_now node_member_was
        node_member_may_hear node_member_alive node_member_operates node_member_load node_gossip_member node_profile_by_id
        node_shared_trusted node_directory_lacks node_takeover_validate node_takeover_sign node_survey_begin node_replicas_next
        node_replicas_find node_owner_of node_vm_by_id node_tell_alarms node_task_pause node_task_after)
    target_link_options(unit_orphans PRIVATE LINKER:--wrap=${replaced})
endforeach()
ppn_test(unit_lease SOURCES lease_test.c lease_nonsense_test.c LINK ppn_failover_core)
ppn_test(unit_rented_offline SOURCES rented_offline_test.c LINK ppn_node)
foreach(replaced node_vm_each node_member_by_id node_shared_trusted node_shared_get node_shared_next node_shared_set)
    target_link_options(unit_rented_offline PRIVATE LINKER:--wrap=${replaced})
endforeach()
