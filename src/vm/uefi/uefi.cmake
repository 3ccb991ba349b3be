# The fallback loader runs in the guest's firmware, so it gets none of the usual flags and libraries. GNU ld makes
# the PE file from the ELF object, and qemu/vm_uefi.c embeds that file.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    find_program(GNU_LD NAMES x86_64-linux-gnu-ld.bfd ld.bfd REQUIRED) # the first name also serves a cross-build
    add_library(fallback_loader OBJECT uefi/fallback_loader.c)
    target_include_directories(fallback_loader PRIVATE ${PROJECT_SOURCE_DIR}/src)
    target_compile_options(fallback_loader PRIVATE -Wall -Wextra -Wconversion -Wshadow
        -Os -g0 -ffreestanding -fpie -mno-red-zone -fno-lto -fno-ident -fno-asynchronous-unwind-tables
        -fno-stack-protector -fno-stack-clash-protection -fcf-protection=none)
    add_custom_command(OUTPUT fallback_loader.efi
        COMMAND ${GNU_LD} -m i386pep --subsystem 10 --entry efi_main --strip-all --no-insert-timestamp
                -o fallback_loader.efi $<TARGET_OBJECTS:fallback_loader>
        DEPENDS fallback_loader $<TARGET_OBJECTS:fallback_loader> VERBATIM)
    target_sources(ppn_vm_shell PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/fallback_loader.efi)
    set_source_files_properties(qemu/vm_uefi.c PROPERTIES COMPILE_OPTIONS --embed-dir=${CMAKE_CURRENT_BINARY_DIR})
endif()
