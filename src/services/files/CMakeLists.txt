ppn_subject(files LINK ppn_backup)
ppn_starts_helpers(files_child.c)

pkg_check_modules(ARCHIVE REQUIRED IMPORTED_TARGET libarchive)
add_executable(ppn-files)
target_link_libraries(ppn-files PRIVATE ppn_input ppn_os PkgConfig::ARCHIVE)
set_target_properties(ppn-files PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-files RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)
# libguestfs runs a VM, and Debian cannot install it for a cross build.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    target_sources(ppn-files PRIVATE unpacker/main.c reader/files_unpack.c)
    return()
endif()

pkg_check_modules(GUESTFS REQUIRED IMPORTED_TARGET libguestfs)
pkg_check_modules(SECCOMP REQUIRED IMPORTED_TARGET libseccomp)
pkg_check_modules(NBD REQUIRED IMPORTED_TARGET libnbd)
file(GLOB reader CONFIGURE_DEPENDS reader/*.c)
target_sources(ppn-files PRIVATE ${reader})
target_link_libraries(ppn-files PRIVATE PkgConfig::GUESTFS PkgConfig::JANSSON PkgConfig::NBD PkgConfig::SECCOMP)

# It runs inside the appliance, which has no sanitizers, so it gets only the warnings of ppn_flags.
pkg_check_modules(NTFS REQUIRED IMPORTED_TARGET libntfs-3g)
find_library(WIM_LIBRARY wim REQUIRED) # its pkg-config file asks for the headers of FUSE
add_library(ppn-ntfs MODULE ntfs/plugin.c)
target_compile_options(ppn-ntfs PRIVATE "$<FILTER:$<TARGET_PROPERTY:ppn_flags,INTERFACE_COMPILE_OPTIONS>,INCLUDE,^-W>")
target_compile_definitions(ppn-ntfs PRIVATE _GNU_SOURCE HAVE_STDARG_H HAVE_TIME_H)
target_link_libraries(ppn-ntfs PRIVATE PkgConfig::NTFS ${WIM_LIBRARY})
set_target_properties(ppn-ntfs PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-ntfs LIBRARY DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)
target_compile_definitions(ppn-files PRIVATE NTFS_PLUGINS="/usr/lib/${CMAKE_LIBRARY_ARCHITECTURE}/ntfs-3g")
add_dependencies(ppn-files ppn-ntfs)
