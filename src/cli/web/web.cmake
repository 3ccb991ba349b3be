add_dependencies(ppn ppn-web)
file(RELATIVE_PATH helpers ${CMAKE_INSTALL_FULL_BINDIR} ${CMAKE_INSTALL_FULL_LIBEXECDIR}/ppn)
set_source_files_properties(web/cmd_web.c PROPERTIES COMPILE_DEFINITIONS PPN_HELPERS_FROM_BIN="${helpers}")
