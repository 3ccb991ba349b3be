pkg_check_modules(ARCHIVE REQUIRED IMPORTED_TARGET libarchive)
pkg_check_modules(EXPAT REQUIRED IMPORTED_TARGET expat)
pkg_check_modules(SECCOMP REQUIRED IMPORTED_TARGET libseccomp)
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)

ppn_library(scratch_file SOURCES scratch_file.c LINK PkgConfig::SODIUM)
ppn_library(unpack SOURCES extract.c members.c ovf.c ovf_disk_order.c ovf_hardware.c ovf_network.c
    ovf_values.c
    LINK ppn_model ppn_scratch_file PkgConfig::ARCHIVE PkgConfig::EXPAT PkgConfig::ZLIB)

add_executable(ppn-unpack main.c confine.c)
target_link_libraries(ppn-unpack PRIVATE ppn_unpack PkgConfig::SECCOMP)

# It is loaded into qemu-img, so it cannot have the sanitizers of ppn_flags.
add_library(ppn-confine MODULE preload.c confine.c scratch_file.c)
target_compile_definitions(ppn-confine PRIVATE _GNU_SOURCE)
target_compile_options(ppn-confine PRIVATE -Wall -Wextra -Wconversion -fstack-protector-strong)
target_include_directories(ppn-confine PRIVATE ${PROJECT_SOURCE_DIR}/src)
target_link_libraries(ppn-confine PRIVATE PkgConfig::SECCOMP PkgConfig::SODIUM)

set_target_properties(ppn-unpack ppn-confine PROPERTIES PREFIX ""
    RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-unpack ppn-confine
    RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn LIBRARY DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)
