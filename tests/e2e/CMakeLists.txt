# Real daemons, real WireGuard, real QEMU in network namespaces. Root only. Each but vm-limits has a lab of its own;
# those that flood, or use up what the whole machine has, run one after the other.
# The first run on a machine also builds the images, which takes minutes where disk and network are slow.
if(PPN_SANITIZE OR PPN_COVERAGE)
    return()
endif()
set(floods chaos/members chaos/relay-flood chaos/join-flood chaos/firewall)
# These take longest, so they start first.
set(long e2e/debian e2e/reach e2e/ssh e2e/life chaos/spawn chaos/disk-full chaos/clocks)
file(GLOB scripts RELATIVE ${PROJECT_SOURCE_DIR}/tests CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/e2e/*
     ${PROJECT_SOURCE_DIR}/tests/chaos/*)
list(FILTER scripts EXCLUDE REGEX "\\.|^chaos/killed-joiner$") # docs/HACKING.md: by hand
foreach(test ${scripts})
    string(REPLACE "/" "_" name ${test})
    add_test(NAME ${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/limit.sh 900 ${PROJECT_SOURCE_DIR}/tests/${test})
    set_tests_properties(${name} PROPERTIES
        TIMEOUT 1020 SKIP_RETURN_CODE 77 LABELS system
        ENVIRONMENT "PPN_BIN=${CMAKE_BINARY_DIR}/bin;PPN_IMAGES=${PROJECT_SOURCE_DIR}/build/images;PPN_SLEEP_S=15")
    if(test IN_LIST long)
        set_tests_properties(${name} PROPERTIES COST 1000)
    endif()
    if(test IN_LIST floods)
        set_tests_properties(${name} PROPERTIES RESOURCE_LOCK flood)
    endif()
endforeach()

# The daemon of a later version: VM lists, VM records and admission entries have raised numbers (the store's:
# tests/unit/store).
set(newer_sources ${PROJECT_SOURCE_DIR}/src/node/main.c)
foreach(file wire/vm.c vm/vm_file.c)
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
