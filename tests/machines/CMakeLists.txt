# Whole Debian machines, as people have them: fresh ones that install packages and build, and some that boot with
# systemd. Root only; the first run makes their root file systems, which takes minutes.
if(NOT PPN_SANITIZE AND NOT PPN_COVERAGE)
    foreach(test boot "fresh trixie" "fresh bookworm" boot-faults boot-install)
        separate_arguments(command UNIX_COMMAND ${test})
        string(REPLACE " " "_" name ${test})
        string(REGEX MATCH "^[a-z]+" kind ${test}) # those of one kind run one after the other
        add_test(NAME machines_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${command})
        set_tests_properties(machines_${name} PROPERTIES
            TIMEOUT 1800 SKIP_RETURN_CODE 77 COST 2000 RESOURCE_LOCK ${kind} LABELS "system;machines"
            ENVIRONMENT "PPN_IMAGES=${PROJECT_SOURCE_DIR}/build/images")
    endforeach()
endif()
