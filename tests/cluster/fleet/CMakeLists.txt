# Both have a main of their own: the lives run in a plain loop, the stories compare whole traces.
add_library(fleet_world STATIC world.c world_cause.c world_step.c)
target_link_libraries(fleet_world PUBLIC ppn_fleet)

add_executable(fleet_random random_test.c)
target_link_libraries(fleet_random PRIVATE fleet_world)
if(PPN_SANITIZE OR PPN_COVERAGE)
    ppn_check(cluster_fleet_random_small COMMAND fleet_random --seeds 2000)
else()
    ppn_check(cluster_fleet_random COMMAND fleet_random --seeds 20000)
endif()

add_executable(fleet_stories story_test.c)
target_link_libraries(fleet_stories PRIVATE fleet_world)
ppn_check(cluster_fleet_stories COMMAND fleet_stories ${CMAKE_CURRENT_SOURCE_DIR}/stories)

if(NOT PPN_SANITIZE) # it compiles by itself
    ppn_check(cluster_fleet_mutants
        COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/mutants ${PROJECT_SOURCE_DIR} ${CMAKE_C_COMPILER})
    set_tests_properties(cluster_fleet_mutants PROPERTIES LABELS long)
endif()
