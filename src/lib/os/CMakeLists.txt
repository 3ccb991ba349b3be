ppn_library(os
    SOURCES os_address.c os_arp.c os_batch.c os_btrfs.c os_child.c os_child_exec.c os_child_sync.c os_clock.c os_directory.c
            os_file.c os_frames.c os_listener.c os_loop.c os_net.c os_net_card.c os_net_message.c os_net_put.c os_net_route.c os_net_vlan.c os_port.c os_net_watch.c
            os_nft.c os_nft_table.c os_notify.c os_port_guard.c os_process.c os_proxied.c os_public.c os_random.c os_raw_udp.c os_socket.c os_stream.c os_stream_connect.c os_supervisor.c os_udp.c
            os_delete.c os_disk_probe.c os_erase.c os_lab.c os_link.c os_mounts.c os_neighbour.c os_space.c os_sparse.c os_stall.c os_tcp.c os_time_text.c os_worker.c os_zone.c
    LINK ppn_model ${EV_LIBRARY} Threads::Threads)
target_include_directories(ppn_os PRIVATE ${EV_INCLUDE_DIR})
ppn_library(os_sha256 SOURCES os_sha256.c LINK ppn_model PkgConfig::GNUTLS)
