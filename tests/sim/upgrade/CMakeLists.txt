# The core of upgrades, with a switch in each rule (mutants.cmake), in random pools.
set(core ${PROJECT_SOURCE_DIR}/src/services/upgrade/core)
set(mutants ${CMAKE_CURRENT_BINARY_DIR}/mutants)
add_custom_command(OUTPUT ${mutants}/upgrade.c ${mutants}/mutants.h
    COMMAND ${CMAKE_COMMAND} -DFROM=${core} -DTO=${mutants} -P ${CMAKE_CURRENT_SOURCE_DIR}/mutants.cmake
    DEPENDS ${core}/upgrade.c mutants.cmake ../mutate.cmake)
add_executable(ppn-upgrade-sim main.c ${mutants}/upgrade.c ${mutants}/mutants.h)
target_include_directories(ppn-upgrade-sim PRIVATE ${mutants})
target_link_libraries(ppn-upgrade-sim PRIVATE ppn_flags ppn_base)
if(PPN_SANITIZE OR PPN_COVERAGE)
    ppn_check(sim_upgrade_small COMMAND ppn-upgrade-sim 100)
else()
    ppn_check(sim_upgrade COMMAND ppn-upgrade-sim 400)
endif()
