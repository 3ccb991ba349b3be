# Each core archive may use only the symbols on the allow-list (allowed-symbols) and those of the
# cores' common ground. Only meaningful without sanitizers, whose runtime adds symbols of its own.
get_property(cores GLOBAL PROPERTY PPN_CORES)
if(NOT PPN_SANITIZE AND NOT PPN_COVERAGE)
    set(archives)
    foreach(core ${cores})
        list(APPEND archives $<TARGET_FILE:${core}>)
    endforeach()
    ppn_check(unit_purity COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check-purity
        ${CMAKE_CURRENT_SOURCE_DIR}/allowed-symbols $<TARGET_FILE:ppn_base> $<TARGET_FILE:ppn_model> $<TARGET_FILE:ppn_wire>
        $<TARGET_FILE:ppn_qcow2> ${archives})
endif()
