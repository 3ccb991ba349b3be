ppn_core(host_policy SOURCES power_policy.c LINK ppn_model)
ppn_library(host SOURCES battery.c boot.c cloud.c cpu_type.c facts.c host_read.c kvm.c kvm_advice.c kvm_text.c os_release.c power.c prerequisites.c sensors.c swap.c
    LINK ppn_host_policy ppn_model ppn_input ppn_os)
ppn_library(host_hardware SOURCES hardware.c rsync_filter.c storage.c LINK ppn_host PkgConfig::JANSSON)

# Beside the daemon, which starts it as a child.
add_executable(ppn-probe-kvm probe_kvm_main.c)
target_link_libraries(ppn-probe-kvm PRIVATE ppn_flags)
set_target_properties(ppn-probe-kvm PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-probe-kvm RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})
