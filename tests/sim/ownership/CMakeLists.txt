# The core of ownership, with a switch in each rule (mutants.cmake), and those of a move, in random worlds.
set(core ${PROJECT_SOURCE_DIR}/src/pool/ownership)
set(mutants ${CMAKE_CURRENT_BINARY_DIR}/mutants)
set(copies ${mutants}/ownership.c ${mutants}/record.c ${mutants}/table.c ${mutants}/mutants.h)
add_custom_command(OUTPUT ${copies}
    COMMAND ${CMAKE_COMMAND} -DFROM=${core} -DTO=${mutants} -P ${CMAKE_CURRENT_SOURCE_DIR}/mutants.cmake
    DEPENDS ${core}/ownership.c ${core}/record.c ${core}/table.c mutants.cmake ../mutate.cmake)
add_executable(ppn-ownership-sim main.c moves.c net.c records.c stories.c world.c ${copies})
target_include_directories(ppn-ownership-sim PRIVATE ${mutants})
target_link_libraries(ppn-ownership-sim PRIVATE ppn_flags ppn_move_core ppn_model PkgConfig::SODIUM)
if(NOT PPN_SANITIZE AND NOT PPN_COVERAGE)
    ppn_check(sim_ownership COMMAND ppn-ownership-sim 2000)
endif()
