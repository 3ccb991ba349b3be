# The cores of src/services/failover/core, with a switch in each rule (mutants.cmake), in random worlds.
set(core ${PROJECT_SOURCE_DIR}/src/services/failover/core)
set(mutants ${CMAKE_CURRENT_BINARY_DIR}/mutants)
set(copies ${mutants}/lease.c ${mutants}/owner.c ${mutants}/voter.c ${mutants}/mutants.h)
add_custom_command(OUTPUT ${copies}
    COMMAND ${CMAKE_COMMAND} -DFROM=${core} -DTO=${mutants} -P ${CMAKE_CURRENT_SOURCE_DIR}/mutants.cmake
    DEPENDS ${core}/lease.c ${core}/owner.c ${core}/voter.c mutants.cmake ../mutate.cmake)
add_executable(ppn-lease-sim ../assertion.c main.c machine.c stories.c world.c ${copies})
target_include_directories(ppn-lease-sim PRIVATE ${mutants})
target_link_libraries(ppn-lease-sim PRIVATE ppn_flags ppn_base)
if(NOT PPN_SANITIZE AND NOT PPN_COVERAGE)
    ppn_check(sim_lease COMMAND ppn-lease-sim 500 1)
endif()
