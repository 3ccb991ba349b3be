# Datagrams over TCP and TLS, for networks without UDP: what is decided, and the process.
ppn_core(bridge SOURCES fallback.c frame.c tcp_limits.c LINK ppn_model)
ppn_library(bridge_control SOURCES control.c LINK ppn_model)

ppn_library(bridge_shell SOURCES connect.c link.c pipe.c serve.c tls.c
    LINK ppn_bridge ppn_bridge_control ppn_os ppn_model PkgConfig::OPENSSL)
add_executable(ppn-bridge main.c)
target_link_libraries(ppn-bridge PRIVATE ppn_bridge_shell)
set_target_properties(ppn-bridge PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-bridge RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})
