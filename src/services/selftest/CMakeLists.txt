ppn_subject(selftest LINK ppn_backup ppn_clone ppn_node_api ppn_node_mesh ppn_replica)

# guest_image.c embeds the guest. Only x86 machines run VMs, or can assemble it.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    add_custom_command(OUTPUT guest.raw
        COMMAND as --32 --fatal-warnings -o guest.elf ${CMAKE_CURRENT_SOURCE_DIR}/guest.s
        COMMAND ld -m elf_i386 -e 0x7c00 -Ttext 0x7c00 --oformat binary -o guest.raw guest.elf
        DEPENDS guest.s VERBATIM)
    target_sources(ppn_selftest PRIVATE guest.raw)
    set_source_files_properties(guest_image.c PROPERTIES COMPILE_OPTIONS --embed-dir=${CMAKE_CURRENT_BINARY_DIR})
endif()
