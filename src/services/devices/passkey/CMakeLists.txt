pkg_check_modules(FIDO2 REQUIRED IMPORTED_TARGET GLOBAL libfido2>=1.9)

ppn_subject(passkey LINK ppn_node_api ppn_web)
ppn_starts_helpers(approved.c passkey.c)

ppn_library(passkey_verify SOURCES verify/assertion.c
    LINK ppn_base PkgConfig::FIDO2 PkgConfig::JANSSON PkgConfig::OPENSSL PkgConfig::SODIUM)
add_executable(ppn-passkey verify/main.c)
target_link_libraries(ppn-passkey PRIVATE ppn_passkey_verify ppn_os)
set_target_properties(ppn-passkey PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-passkey RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)
