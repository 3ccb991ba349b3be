# The admission core once more, with a switch in each rule (mutants.cmake), under random histories.
# The test long_admission has the full count and the mutants; each mutant must be noticed by the model,
# and by the invariants alone.
set(core ${PROJECT_SOURCE_DIR}/src/pool/admission)
file(GLOB sources CONFIGURE_DEPENDS ${core}/*.c)
set(rules authority.c fold.c accept.c members.c fold_incremental.c rights.c validity.c guests.c devices.c vms.c)
list(TRANSFORM rules PREPEND ${core}/ OUTPUT_VARIABLE originals)
list(TRANSFORM rules PREPEND ${CMAKE_CURRENT_BINARY_DIR}/mutants/ OUTPUT_VARIABLE copies)
list(REMOVE_ITEM sources ${originals})
add_custom_command(OUTPUT ${copies} ${CMAKE_CURRENT_BINARY_DIR}/mutants/mutants.h
    COMMAND ${CMAKE_COMMAND} -DFROM=${core} -DTO=${CMAKE_CURRENT_BINARY_DIR}/mutants
        -P ${CMAKE_CURRENT_SOURCE_DIR}/mutants.cmake
    DEPENDS ${originals} mutants.cmake)
add_executable(ppn-admission-property
    property.c invariants.c invariants_authority.c invariants_guests.c invariants_play.c picture.c world.c model.c model_authority.c
    model_fold.c ${copies} ${sources} ${CMAKE_CURRENT_BINARY_DIR}/mutants/mutants.h)
target_include_directories(ppn-admission-property PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/mutants)
target_link_libraries(ppn-admission-property PRIVATE ppn_flags ppn_model PkgConfig::SODIUM)
if(PPN_SANITIZE OR PPN_COVERAGE)
    ppn_check(sim_admission_small COMMAND ppn-admission-property --dags 100)
else()
    ppn_check(sim_admission COMMAND ppn-admission-property --dags 1000)
    set_tests_properties(sim_admission PROPERTIES COST 100) # the longest start first
endif()

add_executable(ppn-admission-bench bench.c)
target_link_libraries(ppn-admission-bench PRIVATE ppn_flags ppn_admission ppn_admin)
set_target_properties(ppn-admission-bench PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
