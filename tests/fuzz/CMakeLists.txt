# libFuzzer programs, built by the preset fuzz and run by tools/fuzz. One file a target.
foreach(target facts vm gossip fleet peer join stored scan channel path)
    ppn_fuzz(wire_${target} SOURCES wire_${target}.c LINK ppn_wire)
endforeach()

if(PPN_FUZZ)
    # Writes the seeds of the wire targets: `wire_seeds tests/fuzz/corpus`.
    add_executable(wire_seeds wire_seeds.c ${PROJECT_SOURCE_DIR}/tests/unit/wire/samples.c
        ${PROJECT_SOURCE_DIR}/tests/unit/wire/samples_vm_care.c)
    target_link_libraries(wire_seeds PRIVATE ppn_flags ppn_failover_core ppn_monitor_core ppn_move_core ppn_replica_core)
    target_include_directories(wire_seeds PRIVATE ${PROJECT_SOURCE_DIR}/tests/unit/wire)
    target_compile_options(wire_seeds PRIVATE -Wno-conversion -Wno-sign-conversion)
    target_link_options(wire_seeds PRIVATE -fsanitize=fuzzer-no-link)
    add_executable(admission_seeds admission_seeds.c)
    target_link_libraries(admission_seeds PRIVATE ppn_flags ppn_admission)
    target_link_options(admission_seeds PRIVATE -fsanitize=fuzzer-no-link)
else()
    add_library(fuzz_replay OBJECT replay.c)
    target_link_libraries(fuzz_replay PRIVATE ppn_flags)
endif()

ppn_fuzz(gossip_step SOURCES gossip_step.c LINK ppn_gossip)

ppn_fuzz(admission_entry SOURCES admission_entry.c LINK ppn_admission)
ppn_fuzz(admission_fold SOURCES admission_fold.c LINK ppn_admission)
ppn_fuzz(admission_join_limits SOURCES admission_join_limits.c LINK ppn_admission)
ppn_fuzz(gossip_core SOURCES gossip_core.c LINK ppn_gossip ppn_wire)
ppn_fuzz(path_core SOURCES path_core.c LINK ppn_wg)
ppn_fuzz(fleet_core SOURCES fleet_core.c LINK ppn_fleet ppn_wire)

ppn_fuzz(image_header SOURCES image_header.c LINK ppn_image_core)
ppn_fuzz(image_sums SOURCES image_sums.c LINK ppn_image)
ppn_fuzz(qcow2_check SOURCES qcow2_check.c LINK ppn_qcow2_check)
ppn_fuzz(vm_qmp SOURCES vm_qmp.c LINK ppn_vm_shell)
ppn_fuzz(legacy SOURCES legacy.c LINK ppn_node)

ppn_fuzz(bridge_stream SOURCES bridge_stream.c LINK ppn_bridge)
ppn_fuzz(device_endpoint SOURCES device_endpoint.c LINK ppn_cli)

ppn_fuzz(input SOURCES input.c LINK ppn_input)
ppn_fuzz(input_user_data SOURCES input_user_data.c LINK ppn_input_user_data)

file(GLOB parts CONFIGURE_DEPENDS *.cmake)
foreach(part ${parts})
    include(${part})
endforeach()
