# The cores of synchronous replication, with a switch in each rule (mutants.cmake), in random worlds.
set(src ${PROJECT_SOURCE_DIR}/src)
set(mutants ${CMAKE_CURRENT_BINARY_DIR}/mutants)
set(sources services/failover/core/owner.c services/failover/core/voter.c vm/replica/core/replica_sync.c vm/write_log/core/write_log_sender.c
    vm/write_log/core/write_log_scan.c)
set(unchanged services/failover/core/lease.c vm/replica/core/replica_target.c vm/replica/core/replica_source.c
    vm/write_log/core/write_log_record.c)
list(TRANSFORM sources PREPEND ${mutants}/ OUTPUT_VARIABLE copies)
list(TRANSFORM sources PREPEND ${src}/)
list(TRANSFORM unchanged PREPEND ${src}/)
add_custom_command(OUTPUT ${copies} ${mutants}/mutants.h
    COMMAND ${CMAKE_COMMAND} -DFROM=${src} -DTO=${mutants} -P ${CMAKE_CURRENT_SOURCE_DIR}/mutants.cmake
    DEPENDS ${sources} mutants.cmake ../mutate.cmake)
add_executable(ppn-sync-sim ../assertion.c main.c checks.c faults.c guest.c target.c leases.c network.c receiver.c rounds.c sender.c
    source.c world.c ${unchanged} ${copies} ${mutants}/mutants.h)
target_include_directories(ppn-sync-sim PRIVATE ${mutants})
target_link_libraries(ppn-sync-sim PRIVATE ppn_flags ppn_base)
if(PPN_SANITIZE OR PPN_COVERAGE)
    ppn_check(sim_sync_small COMMAND ppn-sync-sim 100 1)
else()
    ppn_check(sim_sync COMMAND ppn-sync-sim 800 1)
endif()
