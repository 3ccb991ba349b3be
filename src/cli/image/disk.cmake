add_dependencies(ppn ppn-unpack ppn-confine)
target_link_libraries(ppn_cli PUBLIC ppn_image_core ppn_scratch_file PkgConfig::OPENSSL)
file(RELATIVE_PATH helpers ${CMAKE_INSTALL_FULL_BINDIR} ${CMAKE_INSTALL_FULL_LIBEXECDIR}/ppn)
set_source_files_properties(image/disk_helper.c PROPERTIES COMPILE_DEFINITIONS PPN_HELPERS_FROM_BIN="${helpers}")
