# A test that needs a program of its own is named NAME_test.c and built by NAME.cmake.
file(GLOB sources CONFIGURE_DEPENDS *.c)
file(GLOB parts CONFIGURE_DEPENDS *.cmake)
foreach(part ${parts})
    string(REGEX REPLACE "\\.cmake$" "_test.c" source ${part})
    list(REMOVE_ITEM sources ${source})
    include(${part})
endforeach()

ppn_test(unit_cli
    SOURCES ${sources}
    LINK ppn_cli ppn_api_fake ppn_api ppn_api_client ppn_os ppn_model)
target_compile_definitions(unit_cli PRIVATE PPN_MAN_PAGE="${PROJECT_SOURCE_DIR}/docs/reference/man/ppn.1")
