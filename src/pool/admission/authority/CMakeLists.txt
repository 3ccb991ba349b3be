ppn_library(authority SOURCES authority.c LINK ppn_admission ppn_base PkgConfig::SODIUM)

# Runs in the guest of tools/image-authority, which brings the libraries along.
add_executable(ppn-admin main.c)
target_link_libraries(ppn-admin PRIVATE ppn_authority ppn_os)
set_target_properties(ppn-admin PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-admin RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
