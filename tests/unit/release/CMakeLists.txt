# The world is a library of its own so that it is optimized.
add_library(release_world STATIC world.c)
target_link_libraries(release_world PUBLIC ppn_keys ppn_wire PRIVATE ppn_flags)
ppn_test(unit_release SOURCES release_test.c stories_test.c worlds_test.c
    ${PROJECT_SOURCE_DIR}/src/node/keys/release_file.c LINK release_world ppn_os)
