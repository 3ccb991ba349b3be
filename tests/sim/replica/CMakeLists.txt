# The cores of a replica, with a switch in each rule (mutants.cmake), in random worlds.
set(core ${PROJECT_SOURCE_DIR}/src/vm/replica/core)
set(mutants ${CMAKE_CURRENT_BINARY_DIR}/mutants)
set(sources replica_choice.c replica_target.c replica_source.c)
list(TRANSFORM sources PREPEND ${mutants}/ OUTPUT_VARIABLE copies)
list(TRANSFORM sources PREPEND ${core}/)
add_custom_command(OUTPUT ${copies} ${mutants}/mutants.h
    COMMAND ${CMAKE_COMMAND} -DFROM=${core} -DTO=${mutants} -P ${CMAKE_CURRENT_SOURCE_DIR}/mutants.cmake
    DEPENDS ${sources} mutants.cmake ../mutate.cmake)
add_executable(ppn-replica-sim ../assertion.c main.c target.c source.c world.c ${copies} ${mutants}/mutants.h)
target_include_directories(ppn-replica-sim PRIVATE ${mutants})
target_link_libraries(ppn-replica-sim PRIVATE ppn_flags ppn_base)
if(PPN_SANITIZE OR PPN_COVERAGE)
    ppn_check(sim_replica_small COMMAND ppn-replica-sim --no-mutants 100)
else()
    ppn_check(sim_replica COMMAND ppn-replica-sim 1000)
endif()
