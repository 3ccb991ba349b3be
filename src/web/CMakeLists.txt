find_library(WSLAY_LIBRARY wslay REQUIRED) # Debian has no pkg-config file for it

ppn_core(web SOURCES core/web_commands.c core/web_gate.c core/web_import_table.c core/web_reply.c core/web_route.c
    LINK ppn_api_words PkgConfig::SODIUM)
ppn_library(web_arguments SOURCES web_arguments.c LINK ppn_web ppn_model PkgConfig::JANSSON)
ppn_library(web_server
    SOURCES web_command.c web_console.c web_devices.c web_exchange.c web_files.c web_imports.c web_owner.c web_ppn.c
            web_relay.c web_server.c web_session.c web_tls.c
    LINK ppn_web ppn_web_arguments ppn_api_words ppn_input ppn_os ppn_scratch_file crypt PkgConfig::MICROHTTPD PkgConfig::OPENSSL
         PkgConfig::QRENCODE ${WSLAY_LIBRARY})
file(RELATIVE_PATH programs ${CMAKE_INSTALL_FULL_LIBEXECDIR}/ppn ${CMAKE_INSTALL_FULL_BINDIR})
target_compile_definitions(ppn_web_server PUBLIC PPN_BIN_FROM_HELPERS="${programs}")

add_executable(ppn-web main.c)
target_link_libraries(ppn-web PRIVATE ppn_web_server)
set_target_properties(ppn-web PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-web RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)
