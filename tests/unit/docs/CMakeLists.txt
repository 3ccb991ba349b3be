if(PPN_SANITIZE) # These are scripts, so a second run would show nothing new.
    return()
endif()

ppn_check(unit_docs COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check-names ${PROJECT_SOURCE_DIR})
ppn_check(unit_docs_links COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check-links ${PROJECT_SOURCE_DIR})
# lintian rejects a line of more than 80 columns, but only the package's test runs it.
ppn_check(unit_docs_changelog COMMAND sh -c "! grep -nE '.{81}' '${PROJECT_SOURCE_DIR}/debian/changelog'")
