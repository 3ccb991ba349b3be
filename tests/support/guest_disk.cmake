include_guard(GLOBAL)
set(reader ${PROJECT_SOURCE_DIR}/src/services/files/reader)
add_library(guest_disk STATIC ${CMAKE_CURRENT_LIST_DIR}/guest_disk.c
    ${reader}/files_find.c ${reader}/files_guest.c ${reader}/files_ntfs.c ${reader}/files_volumes.c)
target_compile_definitions(guest_disk PRIVATE NTFS_PLUGINS="")
target_include_directories(guest_disk PUBLIC ${CMAKE_CURRENT_LIST_DIR})
target_link_libraries(guest_disk PUBLIC ppn_input ppn_os guestfs PkgConfig::JANSSON)
