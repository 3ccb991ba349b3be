# The two cores of a move, with a switch in each rule (mutants.cmake), in random worlds.
set(core ${PROJECT_SOURCE_DIR}/src/services/move/core)
set(mutants ${CMAKE_CURRENT_BINARY_DIR}/mutants)
set(copies ${mutants}/move_source.c ${mutants}/move_target.c ${mutants}/mutants.h)
add_custom_command(OUTPUT ${copies}
    COMMAND ${CMAKE_COMMAND} -DFROM=${core} -DTO=${mutants} -P ${CMAKE_CURRENT_SOURCE_DIR}/mutants.cmake
    DEPENDS ${core}/move_source.c ${core}/move_target.c mutants.cmake ../mutate.cmake)
add_executable(ppn-move-sim ../assertion.c main.c world.c ${copies})
target_include_directories(ppn-move-sim PRIVATE ${mutants})
target_link_libraries(ppn-move-sim PRIVATE ppn_flags ppn_base)
if(PPN_SANITIZE OR PPN_COVERAGE)
    ppn_check(sim_move_small COMMAND ppn-move-sim 1000)
else()
    ppn_check(sim_move COMMAND ppn-move-sim 30000)
endif()
