# Whole Debian machines, as people have them: fresh ones that install packages and build, and some that boot with
# systemd. Root only; the first run makes their root file systems, which takes minutes. The package is built once
# for all of them (machine_package in lib.sh); those that compile inside a machine are long.
if(NOT PPN_SANITIZE AND NOT PPN_COVERAGE)
    set(long boot boot-encrypted boot-faults boot-install boot-protect boot-web "fresh trixie" "fresh bookworm"
        "clone bookworm" "clone trixie" "enroll bookworm" "enroll trixie" "package trixie")
    foreach(test package ${long})
        separate_arguments(command UNIX_COMMAND ${test})
        string(REPLACE " " "_" name ${test})
        string(REGEX MATCH "^[a-z]+" kind ${test}) # those of one kind run one after the other
        add_test(NAME machines_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${command})
        set_tests_properties(machines_${name} PROPERTIES
            TIMEOUT 2700 SKIP_RETURN_CODE 77 COST 2000 RESOURCE_LOCK ${kind} LABELS "system;machines"
            ENVIRONMENT "PPN_IMAGES=${PROJECT_SOURCE_DIR}/build/images")
        if(test IN_LIST long)
            set_property(TEST machines_${name} APPEND PROPERTY LABELS long)
        endif()
    endforeach()

    set(limit ${PROJECT_SOURCE_DIR}/tests/e2e/limit.sh)
    add_test(NAME machines_kernel_bookworm COMMAND ${limit} 2580 ${CMAKE_CURRENT_SOURCE_DIR}/kernel bookworm)
    add_test(NAME machines_kernel_trixie COMMAND ${limit} 5280 ${CMAKE_CURRENT_SOURCE_DIR}/kernel trixie --long)
    add_test(NAME machines_kernel_nginx COMMAND ${limit} 5280 ${CMAKE_CURRENT_SOURCE_DIR}/kernel trixie --nginx)
    add_test(NAME machines_kernel_move COMMAND ${limit} 5280 ${CMAKE_CURRENT_SOURCE_DIR}/kernel trixie --move)
    add_test(NAME machines_kernel_takeover COMMAND ${limit} 5280 ${CMAKE_CURRENT_SOURCE_DIR}/kernel trixie --takeover)
    add_test(NAME e2e_debian_trixie COMMAND ${limit} 2580 ${PROJECT_SOURCE_DIR}/tests/e2e/debian trixie)
    add_test(NAME machines_boot-faults_trixie COMMAND ${limit} 2580 env PPN_SUITE=trixie ${CMAKE_CURRENT_SOURCE_DIR}/boot-faults)
    set(long machines_kernel_trixie machines_kernel_nginx machines_kernel_move machines_kernel_takeover
        e2e_debian_trixie machines_boot-faults_trixie)
    set_tests_properties(machines_kernel_bookworm ${long} PROPERTIES
        TIMEOUT 2700 SKIP_RETURN_CODE 77 COST 5000 LABELS "system;machines"
        ENVIRONMENT "PPN_BIN=${CMAKE_BINARY_DIR}/bin;PPN_IMAGES=${PROJECT_SOURCE_DIR}/build/images")
    set_tests_properties(${long} PROPERTIES TIMEOUT 5400 COST 1 RESOURCE_LOCK emulation LABELS "system;machines;long")
endif()
