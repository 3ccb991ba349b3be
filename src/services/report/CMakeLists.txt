file(GLOB_RECURSE texts CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/src/*.[ch] ${PROJECT_SOURCE_DIR}/src/*.def)
add_custom_command(OUTPUT vocabulary.c
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/make-vocabulary ${CMAKE_CURRENT_BINARY_DIR}/vocabulary.c
    DEPENDS make-vocabulary other-words.txt ${texts})

ppn_core(report_core SOURCES core/redact.c core/shapes.c vocabulary.c LINK ppn_base)
ppn_library(report SOURCES report.c LINK ppn_report_core PkgConfig::JANSSON)
