ppn_subject(https LINK ppn_node_api ppn_people)
ppn_starts_helpers(authority.c)

# guests.c includes the script as a list of bytes.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS guest.sh)
file(READ guest.sh script HEX)
string(REGEX REPLACE "(..)" "0x\\1," script ${script})
file(CONFIGURE OUTPUT guest_script.inc CONTENT "${script}\n")
target_include_directories(ppn_https PRIVATE ${CMAKE_CURRENT_BINARY_DIR})

add_executable(ppn-certify certify/main.c)
target_link_libraries(ppn-certify PRIVATE ppn_os PkgConfig::JANSSON PkgConfig::OPENSSL)
set_target_properties(ppn-certify PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-certify RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)
