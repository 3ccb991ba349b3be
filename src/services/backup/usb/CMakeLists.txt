add_executable(ppn-usb main.c usb_devices.c usb_format.c usb_list.c usb_mount.c)
target_link_libraries(ppn-usb PRIVATE ppn_input ppn_os ppn_usb_sysfs PkgConfig::JANSSON)
set_target_properties(ppn-usb PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-usb RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)
