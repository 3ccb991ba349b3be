# The world is a library of its own so that it is optimized.
add_library(release_world STATIC tpm.c world.c)
target_link_libraries(release_world PUBLIC ppn_keys ppn_wire PRIVATE ppn_flags)
ppn_test(unit_release SOURCES release_test.c sealing_test.c stories_test.c worlds_test.c
    ${PROJECT_SOURCE_DIR}/src/node/keys/release_file.c LINK release_world ppn_os)

# The same world, with a switch in each rule (mutants.cmake). It is made cheap by cheap_sodium.c, and by
# tables for 12 members.
set(src ${PROJECT_SOURCE_DIR}/src)
set(mutants ${CMAKE_CURRENT_BINARY_DIR}/mutants)
set(rules keys.c members.c orders.c quotes.c release.c settings.c shares.c state.c)
list(TRANSFORM rules PREPEND pool/keys/)
list(APPEND rules lib/attest/policy.c lib/attest/quote.c)
list(TRANSFORM rules PREPEND ${mutants}/ OUTPUT_VARIABLE copies)
list(TRANSFORM rules PREPEND ${src}/)
add_custom_command(OUTPUT ${copies} ${mutants}/mutants.h
    COMMAND ${CMAKE_COMMAND} -DFROM=${src} -DTO=${mutants} -P ${CMAKE_CURRENT_SOURCE_DIR}/mutants.cmake
    DEPENDS ${rules} mutants.cmake ../../sim/mutate.cmake)
file(READ ${src}/pool/keys/keys_view.h text)
string(REGEX REPLACE "KEYS_MEMBERS_MAX = [0-9]+" "KEYS_MEMBERS_MAX = 12" text "${text}")
file(GENERATE OUTPUT ${mutants}/pool/keys/keys_view.h CONTENT "${text}")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${src}/pool/keys/keys_view.h cheap_sodium.c)
add_executable(ppn-keys-sim adversary.c cheap_sodium.c invariants.c sim.c tpm.c world.c ${copies} ${mutants}/mutants.h
    ${src}/pool/keys/home.c ${src}/pool/keys/view.c ${src}/pool/wire/keys.c)
target_include_directories(ppn-keys-sim BEFORE PRIVATE ${mutants})
target_link_libraries(ppn-keys-sim PRIVATE ppn_flags ppn_vm_key ppn_wire)
file(STRINGS cheap_sodium.c stand_ins REGEX "^STAND_IN")
list(TRANSFORM stand_ins REPLACE "^STAND_IN.([a-z0-9_]+).*" "LINKER:--wrap=\\1")
target_link_options(ppn-keys-sim PRIVATE ${stand_ins})
if(PPN_SANITIZE OR PPN_COVERAGE)
    ppn_check(sim_keys_small COMMAND ppn-keys-sim --no-mutants 50)
else()
    ppn_check(sim_keys COMMAND ppn-keys-sim 400)
endif()
