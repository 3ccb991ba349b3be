ppn_subject(files LINK ppn_backup)
ppn_starts_helpers(files_child.c)

pkg_check_modules(ARCHIVE REQUIRED IMPORTED_TARGET libarchive)
pkg_check_modules(GUESTFS REQUIRED IMPORTED_TARGET libguestfs)
pkg_check_modules(SECCOMP REQUIRED IMPORTED_TARGET libseccomp)
file(GLOB reader CONFIGURE_DEPENDS reader/*.c)
add_executable(ppn-files ${reader})
target_link_libraries(ppn-files PRIVATE ppn_input ppn_os PkgConfig::ARCHIVE PkgConfig::GUESTFS PkgConfig::JANSSON
    PkgConfig::SECCOMP)
set_target_properties(ppn-files PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-files RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)
