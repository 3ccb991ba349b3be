if(PPN_SANITIZE) # These are scripts, so a second run would show nothing new.
    return()
endif()

foreach(test debian-sources derivatives helpers lint package-version redefinitions runner toolchain)
    ppn_check(tools_${test} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${test})
    set_tests_properties(tools_${test} PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
set_property(TEST tools_lint APPEND PROPERTY LABELS ci) # Only that run installs the linters.
