ppn_test(cluster_paths SOURCES paths_story_test.c paths_quiet_test.c ../../sim/paths_make.c ../../sim/paths_net.c
    ../../sim/paths_world.c LINK ppn_wg)
target_include_directories(cluster_paths PRIVATE ${PROJECT_SOURCE_DIR}/tests/sim)
target_compile_definitions(cluster_paths PRIVATE STORIES="${CMAKE_CURRENT_SOURCE_DIR}/stories")
