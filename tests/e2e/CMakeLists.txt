# Real daemons, real WireGuard, real QEMU in network namespaces. Root only. Each but vm-limits has a lab of its own;
# those that flood, or use up what the whole machine has, run one after the other.
# The first run on a machine also builds the images, which takes minutes where disk and network are slow.
if(PPN_COVERAGE)
    return()
endif()

# system_test(NAME SCRIPT LIMIT_S [VARIABLE=VALUE...])
function(system_test name script limit_s)
    add_test(NAME ${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/limit.sh ${limit_s} ${PROJECT_SOURCE_DIR}/tests/${script})
    math(EXPR limit_s "${limit_s} + 120")
    set(environment PPN_BIN=${CMAKE_BINARY_DIR}/bin PPN_IMAGES=${PROJECT_SOURCE_DIR}/build/images ${ARGN})
    set_tests_properties(${name} PROPERTIES
        TIMEOUT ${limit_s} SKIP_RETURN_CODE 77 LABELS system ENVIRONMENT "${environment}"
        FAIL_REGULAR_EXPRESSION "${PPN_TEST_FAILS}|(^|\n)(FAILED|LATE): ")
endfunction()

set(floods chaos/members chaos/relay-flood chaos/join-flood chaos/firewall)
# These take longest, so they start first.
set(slowest e2e/upgrade e2e/web e2e/life e2e/move e2e/takeover e2e/story chaos/spawn chaos/killed)
# These take the most CPU time, mostly for emulated guests. With them tools/test would take more than 30 minutes, so
# they are long tests.
set(costly e2e/authority-vm e2e/change e2e/debian e2e/devices e2e/dhcp e2e/domain e2e/formats e2e/groups e2e/guest
    e2e/lan e2e/lost e2e/migrate e2e/moved e2e/names e2e/pull-faults e2e/reach e2e/rejoin e2e/restart-elsewhere
    e2e/revocation e2e/schedule e2e/ssh e2e/tpm e2e/uefi e2e/vm-limits chaos/authority-twice chaos/clocks
    chaos/disk-full chaos/firewall chaos/members chaos/outages chaos/relay-flood chaos/restored)
# tools/test runs these with the programs of the preset asan, and not a second time without.
set(sanitized e2e/life e2e/publish e2e/rekey e2e/rights chaos/broken-into)
file(GLOB scripts RELATIVE ${PROJECT_SOURCE_DIR}/tests CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/e2e/*
     ${PROJECT_SOURCE_DIR}/tests/chaos/* ${PROJECT_SOURCE_DIR}/tests/long/*)
list(FILTER scripts EXCLUDE REGEX "\\.|__pycache__")
list(REMOVE_ITEM scripts long/takeover-faults) # it runs in shards
if(PPN_SANITIZE)
    set(scripts ${sanitized})
endif()
foreach(test ${scripts})
    string(REPLACE "/" "_" name ${test})
    if(test MATCHES "^long/" OR test IN_LIST costly)
        system_test(${name} ${test} 7200)
        set_property(TEST ${name} APPEND PROPERTY LABELS long)
    elseif(test STREQUAL "e2e/upgrade") # it builds an earlier release first
        system_test(${name} ${test} 2400)
    else()
        system_test(${name} ${test} 1200 PPN_SLEEP_S=15)
    endif()
    if(test IN_LIST sanitized)
        set_property(TEST ${name} APPEND PROPERTY LABELS sanitized)
    endif()
    if(test IN_LIST slowest)
        set_tests_properties(${name} PROPERTIES COST 1000)
    endif()
    if(test IN_LIST floods)
        set_tests_properties(${name} PROPERTIES RESOURCE_LOCK flood)
    endif()
endforeach()
if(PPN_SANITIZE)
    return()
endif()

# The full length of tests that also have a short form.
system_test(long_outages chaos/outages 3600 PPN_MEASURE=1)
system_test(long_asleep chaos/asleep 3600 PPN_SLEEP_S=600)
ppn_check(long_admission COMMAND ppn-admission-property --dags 100000 --mutants TIMEOUT 7200)
ppn_check(long_fuzz COMMAND ${PROJECT_SOURCE_DIR}/tools/fuzz TIMEOUT 7200)
set_property(TEST long_outages long_asleep long_admission long_fuzz APPEND PROPERTY LABELS long)

foreach(first RANGE 0 90 10)
    system_test(long_takeover-faults_${first} long/takeover-faults 3600 PPN_FIRST_ROUND=${first} PPN_ROUNDS=10)
    set_property(TEST long_takeover-faults_${first} APPEND PROPERTY LABELS long)
endforeach()

# The daemon of a later version: VM lists, VM records and admission entries have raised numbers (the store's:
# tests/unit/store).
set(newer_sources ${PROJECT_SOURCE_DIR}/src/node/main.c)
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
add_executable(ppn-node-newer ${newer_sources} ${newer_admission} ${PROJECT_SOURCE_DIR}/src/node/api/alarms.c
    ${PROJECT_SOURCE_DIR}/src/node/host_facts.c)
target_include_directories(ppn-node-newer BEFORE PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/newer)
target_link_libraries(ppn-node-newer PRIVATE ppn_node)
set_target_properties(ppn-node-newer PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

# For tools/bench watchers.
add_executable(ppn-node-crowded EXCLUDE_FROM_ALL crowded.c ${PROJECT_SOURCE_DIR}/src/node/main.c)
target_link_libraries(ppn-node-crowded PRIVATE ppn_node)
target_link_options(ppn-node-crowded PRIVATE LINKER:--wrap=vm_host_list,--wrap=node_vm_assigned,--wrap=node_vm_disowned,--wrap=node_moved_touch)
set_target_properties(ppn-node-crowded PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
