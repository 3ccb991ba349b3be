# ppn-sim, and the seeds that every test run plays. A sanitized build plays one small network.
# The commit that stands in the first line of output is looked up with every build.
add_custom_target(sim_commit
    COMMAND ${CMAKE_COMMAND} -DSOURCE=${PROJECT_SOURCE_DIR} -DOUT=${CMAKE_CURRENT_BINARY_DIR}/sim_commit.h
        -P ${CMAKE_CURRENT_SOURCE_DIR}/commit.cmake
    BYPRODUCTS ${CMAKE_CURRENT_BINARY_DIR}/sim_commit.h)
add_executable(ppn-sim ppn_sim.c samples.c scenario.c scenario_print.c world.c world_heap.c world_net.c world_story.c
    control.c control_disk.c control_faults.c control_log.c control_log_people.c
    control_people.c control_play.c paths_make.c paths_net.c paths_play.c paths_world.c)
target_link_libraries(ppn-sim PRIVATE ppn_flags ppn_gossip ppn_wg ppn_admission ppn_fleet
    ppn_placement)
target_include_directories(ppn-sim PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
add_dependencies(ppn-sim sim_commit)

function(ppn_sim_test name)
    ppn_check(sim_${name} COMMAND ppn-sim ${ARGN})
endfunction()

# Runs whose every packet and state is the same in every build and on every machine. After a change
# that is meant to change them: ppn-sim --pinned tests/sim/golden-traces --write
ppn_sim_test(traces --pinned ${CMAKE_CURRENT_SOURCE_DIR}/golden-traces)
if(PPN_SANITIZE OR PPN_COVERAGE)
    ppn_sim_test(crash_small --nodes 8 --seed 1 --scenario crash --minutes 2)
    ppn_sim_test(control_small --seed 4 --scenario control)
    ppn_sim_test(paths_small --seeds 1..5 --scenario paths)
else()
    ppn_sim_test(idle --nodes 32 --seed 1 --scenario idle)
    ppn_sim_test(crash --nodes 32 --seeds 1..5 --scenario crash)
    ppn_sim_test(kill --nodes 32 --seeds 1..5 --scenario kill)
    ppn_sim_test(small --nodes 3 --seeds 1..20 --scenario crash)
    ppn_sim_test(two --nodes 2 --seeds 1..20 --scenario kill)
    ppn_sim_test(update --nodes 100 --seed 1 --scenario update)
    ppn_sim_test(loss10 --nodes 32 --seeds 1..5 --scenario loss --loss 10)
    ppn_sim_test(loss25 --nodes 32 --seeds 1..3 --scenario loss --loss 25)
    ppn_sim_test(loss40 --nodes 32 --seeds 6..10 --scenario loss --loss 40)
    ppn_sim_test(partition --nodes 32 --seeds 1..5 --scenario partition)
    ppn_sim_test(restart --nodes 32 --seeds 1..3 --scenario restart)
    ppn_sim_test(stall --nodes 40 --seeds 1..3 --scenario stall)
    ppn_sim_test(starve --nodes 32 --seeds 1..6 --scenario starve)
    ppn_sim_test(control --seeds 1..30 --scenario control)
    # Other seeds each time. To repeat one that failed: ppn-sim --scenario control --seed S
    ppn_sim_test(control_fresh --fresh 30 --scenario control)
    ppn_sim_test(paths --seeds 1..60 --scenario paths)
    ppn_sim_test(paths_lossy --seeds 1..10 --scenario paths --loss 5)
    ppn_sim_test(pinned --pinned ${CMAKE_CURRENT_SOURCE_DIR}/pinned-seeds)
    ppn_sim_test(rapid_oneway --nodes 200 --seed 1 --scenario rapid-oneway)
    ppn_sim_test(rapid_loss --nodes 200 --seed 1 --scenario rapid-loss)
    ppn_sim_test(crash_thousand --nodes 1000 --seed 1 --scenario crash --minutes 1)
    ppn_sim_test(control_many --fresh 400 --scenario control)
    ppn_sim_test(control_more --seeds 31..100 --scenario control)
    ppn_sim_test(pinned_large --pinned ${CMAKE_CURRENT_SOURCE_DIR}/pinned-large)
    set_property(TEST sim_crash_thousand sim_control_many sim_control_more sim_pinned_large APPEND PROPERTY LABELS long)
    set_tests_properties(sim_pinned sim_control_fresh PROPERTIES COST 100) # the longest start first
endif()

add_subdirectory(admission)
add_subdirectory(move)
add_subdirectory(ownership)
add_subdirectory(lease)
add_subdirectory(replica)
add_subdirectory(scrub)
add_subdirectory(sync)
add_subdirectory(upgrade)
