if(PPN_SANITIZE) # These are scripts, so a second run would show nothing new.
    return()
endif()

ppn_check(lab_namespaces COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lab-namespaces TIMEOUT 120)
set_tests_properties(lab_namespaces PROPERTIES SKIP_RETURN_CODE 77)
