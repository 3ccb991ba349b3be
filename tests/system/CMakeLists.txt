# The scripts of tests/system, tests/chaos and tests/machines. Each says itself in which run it is: see tests/README.md.
if(PPN_COVERAGE)
    return()
endif()

# A test that takes this long hangs. On a busy machine the time counts more slowly.
set(hang_s_default 1200)
set(hang_s_ci 3600)
set(hang_s_long 7200)
set(hang_s_exhaustive 36000)

# Declares one test for the line "# run: RUN [VARIABLE=VALUE | ARGUMENT]..." of a script.
function(system_test script line features)
    string(REGEX REPLACE "^# run: " "" line "${line}")
    separate_arguments(words UNIX_COMMAND "${line}")
    list(POP_FRONT words run)
    if(NOT DEFINED hang_s_${run})
        message(FATAL_ERROR "tests/${script}: the run is default, ci, long or exhaustive, not '${run}'")
    endif()
    set(variables ${words})
    set(arguments ${words})
    list(FILTER variables INCLUDE REGEX "^[A-Z_]+=")
    list(FILTER arguments EXCLUDE REGEX "^[A-Z_]+=")
    string(REGEX REPLACE "^system/" "" name ${script})
    foreach(word ${words})
        string(REGEX REPLACE "^-+|^PPN_" "" word ${word})
        string(APPEND name ":${word}")
    endforeach()

    add_test(NAME ${name}
        COMMAND ${PROJECT_SOURCE_DIR}/tests/lib/limit.sh ${hang_s_${run}} ${PROJECT_SOURCE_DIR}/tests/${script} ${arguments})
    math(EXPR killed_s "${hang_s_${run}} * 5 + 120") # limit.sh allows five times as long when all faults are played
    set(environment PPN_BIN=${CMAKE_BINARY_DIR}/bin PPN_IMAGES=${PROJECT_SOURCE_DIR}/build/images ${variables})
    set(labels system ${run} ${features})
    set_tests_properties(${name} PROPERTIES
        TIMEOUT ${killed_s} SKIP_RETURN_CODE 77 LABELS "${labels}" ENVIRONMENT "${environment}"
        FAIL_REGULAR_EXPRESSION "${PPN_TEST_FAILS}|(^|\n)FAILED: ")
    # A long run has three tests for each core.
    if(run MATCHES "^(long|exhaustive)$" AND (cores IN_LIST features OR script MATCHES "^machines/"))
        set_tests_properties(${name} PROPERTIES PROCESSORS 3)
    elseif(cores IN_LIST features)
        set_tests_properties(${name} PROPERTIES PROCESSORS 5)
    endif()
    if(flood IN_LIST features)
        set_tests_properties(${name} PROPERTIES RESOURCE_LOCK flood)
    elseif(script MATCHES "^machines/([a-z]+)") # Those of one kind share their root file systems.
        set_tests_properties(${name} PROPERTIES RESOURCE_LOCK ${CMAKE_MATCH_1} COST 2000)
    elseif(slow IN_LIST features)
        set_tests_properties(${name} PROPERTIES COST 1000)
    endif()
endfunction()

set(tests ${PROJECT_SOURCE_DIR}/tests)
file(GLOB scripts RELATIVE ${tests} CONFIGURE_DEPENDS ${tests}/system/*/* ${tests}/chaos/* ${tests}/machines/*)
list(FILTER scripts EXCLUDE REGEX "__pycache__")
foreach(script ${scripts})
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${tests}/${script})
    file(STRINGS ${tests}/${script} lines REGEX "^# run: ")
    if(NOT lines)
        message(FATAL_ERROR "tests/${script} lacks its line '# run: default' or '# run: long'. Helpers belong in tests/lib.")
    endif()
    file(STRINGS ${tests}/${script} features REGEX "^# with: ")
    list(TRANSFORM features REPLACE "^# with: " "")
    if(sanitizers IN_LIST features OR NOT PPN_SANITIZE)
        foreach(line ${lines})
            system_test(${script} "${line}" "${features}")
        endforeach()
    endif()
endforeach()
if(PPN_SANITIZE)
    return()
endif()

# A long test that is one line of bash, with the functions of tests/lib/draw.sh.
function(long_check name command)
    ppn_check(${name} COMMAND bash -c ". '${tests}/lib/draw.sh' && ${command}" TIMEOUT ${hang_s_exhaustive})
    set_property(TEST ${name} APPEND PROPERTY LABELS long)
endfunction()

set(first_world "$((PPN_SEED << 20))")
long_check(failover/lease-worlds "'$<TARGET_FILE:ppn-lease-sim>' $(scaled 20000 100000) ${first_world}")
long_check(failover/ownership-worlds "'$<TARGET_FILE:ppn-ownership-sim>' $(scaled 20000 100000) ${first_world}")
long_check(replica/worlds "'$<TARGET_FILE:ppn-replica-sim>' $(scaled 30000 100000) ${first_world}")
long_check(encryption/worlds "'$<TARGET_FILE:ppn-keys-sim>' $(scaled 10000 100000) ${first_world}")
long_check(admission/histories "'$<TARGET_FILE:ppn-admission-property>' --dags $(scaled 10000 100000) --seed ${first_world}")
# Its seed is fixed, because not every seed notices each broken rule.
long_check(admission/mutants "'$<TARGET_FILE:ppn-admission-property>' --dags 1 --mutants")
long_check(fuzz/all "'${PROJECT_SOURCE_DIR}/tools/fuzz' $(scaled 5 60)")
long_check(lint/thorough "'${PROJECT_SOURCE_DIR}/tools/lint' --build '${CMAKE_BINARY_DIR}'")
set_tests_properties(fuzz/all lint/thorough PROPERTIES PROCESSORS 3 SKIP_RETURN_CODE 77)

# The daemon of a later version: VM lists, VM records and admission entries have raised numbers (the store's:
# tests/unit/store).
set(newer_sources ${PROJECT_SOURCE_DIR}/src/daemon/main.c)
foreach(file wire/vm.c vm/host/vm_file.c)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/src/${file})
    file(READ ${PROJECT_SOURCE_DIR}/src/${file} text)
    string(REGEX REPLACE "VM_MAJOR = [0-9]+" "VM_MAJOR = 99" text "${text}")
    string(REGEX REPLACE "VM_FILE_VERSION" "99" text "${text}")
    file(GENERATE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/newer/${file} CONTENT "${text}")
    list(APPEND newer_sources ${CMAKE_CURRENT_BINARY_DIR}/newer/${file})
endforeach()
file(READ ${PROJECT_SOURCE_DIR}/src/admission/entry.h text)
string(REGEX REPLACE "ADMISSION_VERSION = [0-9]+" "ADMISSION_VERSION = 99" text "${text}")
file(GENERATE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/newer/admission/entry.h CONTENT "${text}")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/src/admission/entry.h)
file(GLOB newer_admission CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/src/admission/*.c)
add_executable(ppn-node-newer ${newer_sources} ${newer_admission} ${PROJECT_SOURCE_DIR}/src/problem/find_log.c
    ${PROJECT_SOURCE_DIR}/src/daemon/host_facts.c)
target_include_directories(ppn-node-newer BEFORE PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/newer)
target_link_libraries(ppn-node-newer PRIVATE ppn_node)
set_target_properties(ppn-node-newer PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

# For tools/bench watchers.
add_executable(ppn-node-crowded EXCLUDE_FROM_ALL ${PROJECT_SOURCE_DIR}/tests/lib/crowded.c ${PROJECT_SOURCE_DIR}/src/daemon/main.c)
target_link_libraries(ppn-node-crowded PRIVATE ppn_node)
target_link_options(ppn-node-crowded PRIVATE LINKER:--wrap=vm_host_list,--wrap=node_vm_assigned,--wrap=node_vm_disowned,--wrap=node_moved_touch)
set_target_properties(ppn-node-crowded PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
