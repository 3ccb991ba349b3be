# One static library per folder, one set of warnings, one way to declare a test.

# clang builds only the fuzzers. A cross compiler may be GCC 15, the newest that tools/toolchain can get for arm64.
if(CMAKE_C_COMPILER_ID STREQUAL "Clang")
    set(oldest_compiler 22)
elseif(CMAKE_CROSSCOMPILING)
    set(oldest_compiler 15)
else()
    set(oldest_compiler 16)
endif()
if(CMAKE_C_COMPILER_VERSION VERSION_LESS oldest_compiler)
    message(FATAL_ERROR "${CMAKE_C_COMPILER} is version ${CMAKE_C_COMPILER_VERSION}, but PPN needs ${oldest_compiler}. "
        "docs/internals/HACKING.md says how to get it. Then run cmake again with --fresh.")
endif()

set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
# Plain ar loads every compiler's plugin for each library, which takes longer than most files take to compile.
if(CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_C_COMPILER_AR AND CMAKE_C_COMPILER_RANLIB)
    set(CMAKE_AR ${CMAKE_C_COMPILER_AR})
    set(CMAKE_RANLIB ${CMAKE_C_COMPILER_RANLIB})
endif()
find_package(PkgConfig REQUIRED)
pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium)
pkg_check_modules(LMDB REQUIRED IMPORTED_TARGET lmdb)
pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl)
pkg_check_modules(QRENCODE REQUIRED IMPORTED_TARGET libqrencode)
pkg_check_modules(OPENSSL REQUIRED IMPORTED_TARGET openssl>=3.0)
# These two have no pkg-config file, or one that is wrong on some distributions.
find_path(MSGPACK_INCLUDE_DIR msgpack.h REQUIRED)
find_library(MSGPACK_LIBRARY NAMES msgpack-c msgpackc REQUIRED)
find_path(EV_INCLUDE_DIR ev.h REQUIRED)
find_library(EV_LIBRARY ev REQUIRED)
find_package(Threads REQUIRED)

# Assertions stay in release builds: PPN_ASSERT does not look at NDEBUG, and the flag is dropped so
# that a library's own assert() stays too.
foreach(type RELEASE RELWITHDEBINFO MINSIZEREL)
    string(REPLACE "-DNDEBUG" "" CMAKE_C_FLAGS_${type} "${CMAKE_C_FLAGS_${type}}")
endforeach()

# The version is in a header, so that changing it recompiles only the files that use it. Tests may override it.
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/include/ppn_version.h
    CONTENT "#ifndef PPN_VERSION\n#define PPN_VERSION \"${PROJECT_VERSION}\"\n#endif\n")

add_library(ppn_flags INTERFACE)
target_compile_definitions(ppn_flags INTERFACE _GNU_SOURCE)
target_include_directories(ppn_flags INTERFACE ${PROJECT_SOURCE_DIR}/src ${PROJECT_BINARY_DIR}/include)
target_compile_options(ppn_flags INTERFACE
    -Wall -Wextra -Wpedantic -Wconversion -Wsign-conversion -Wshadow -Wstrict-prototypes
    -Wmissing-prototypes -Wvla -Wundef -Wswitch-enum -Wformat=2
    -fstack-protector-strong -fno-strict-aliasing)
# An initialiser clears all of a union and all padding, because these bytes may be sent, stored or given to the kernel.
# Without this flag, GCC's {0} clears only a union's first member. tests/unit/base/initialiser_test.c checks it.
target_compile_options(ppn_flags INTERFACE $<$<C_COMPILER_ID:GNU>:-fzero-init-padding-bits=all>)
if(PPN_SANITIZE)
    target_compile_options(ppn_flags INTERFACE
        -fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer)
    target_link_options(ppn_flags INTERFACE -fsanitize=address,undefined)
    # This build has well over a hundred large programs. Calls instead of inlined checks compile faster, and gold
    # links faster.
    if(CMAKE_C_COMPILER_ID STREQUAL "GNU")
        target_compile_options(ppn_flags INTERFACE --param=asan-instrumentation-with-call-threshold=0)
        find_program(GOLD ld.gold)
        if(GOLD)
            target_link_options(ppn_flags INTERFACE -fuse-ld=gold)
        endif()
    endif()
elseif(CMAKE_BUILD_TYPE STREQUAL "Release" OR CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo")
    target_compile_options(ppn_flags INTERFACE -D_FORTIFY_SOURCE=2)
endif()
if(PPN_FUZZ)
    target_compile_options(ppn_flags INTERFACE -fsanitize=fuzzer-no-link)
endif()
if(PPN_COVERAGE)
    target_compile_options(ppn_flags INTERFACE --coverage)
    target_link_options(ppn_flags INTERFACE --coverage)
endif()

# ppn_library(NAME SOURCES a.c b.c [LINK other targets]) makes the static library ppn_NAME.
function(ppn_library name)
    cmake_parse_arguments(ARG "" "" "SOURCES;LINK" ${ARGN})
    add_library(ppn_${name} STATIC ${ARG_SOURCES})
    target_link_libraries(ppn_${name} PUBLIC ppn_flags ${ARG_LINK})
    set_property(GLOBAL APPEND PROPERTY PPN_LIBRARIES ppn_${name}) # tests/unit/layers checks them
endfunction()

# ppn_core(NAME ...) is ppn_library for a pure core: tests/unit/purity checks its symbols.
function(ppn_core name)
    ppn_library(${name} ${ARGN})
    set_property(GLOBAL APPEND PROPERTY PPN_CORES ppn_${name})
endfunction()

# Adds each subfolder that has a CMakeLists.txt.
function(ppn_add_subfolders)
    file(GLOB lists CONFIGURE_DEPENDS */CMakeLists.txt)
    foreach(list ${lists})
        cmake_path(GET list PARENT_PATH folder)
        add_subdirectory(${folder})
    endforeach()
endfunction()

# ppn_subject(NAME [FOLDERS ...] LINK ...) makes ppn_NAME of a subject's folder and the named subfolders, and
# ppn_NAME_core of its folder core, if it has one.
function(ppn_subject name)
    cmake_parse_arguments(ARG "" "" "FOLDERS;LINK" ${ARGN})
    list(TRANSFORM ARG_FOLDERS APPEND /*.c)
    file(GLOB core CONFIGURE_DEPENDS core/*.c)
    file(GLOB shell CONFIGURE_DEPENDS *.c ${ARG_FOLDERS})
    ppn_library(${name} SOURCES ${shell} LINK ${ARG_LINK})
    if(core)
        ppn_core(${name}_core SOURCES ${core} LINK ppn_wire)
        target_link_libraries(ppn_${name} PUBLIC ppn_${name}_core)
    endif()
endfunction()

# These files start programs that are installed in libexec, and find them from the daemon's own path.
function(ppn_starts_helpers)
    file(RELATIVE_PATH helpers ${CMAKE_INSTALL_FULL_SBINDIR} ${CMAKE_INSTALL_FULL_LIBEXECDIR}/ppn)
    set_source_files_properties(${ARGN} PROPERTIES COMPILE_DEFINITIONS PPN_HELPERS_FROM_SBIN="${helpers}")
endfunction()

# A sanitizer's report fails the test even where the runner exits 0 (Criterion does, on a leak).
set(PPN_TEST_FAILS "LeakSanitizer|runtime error:|AddressSanitizer")

# ppn_test(NAME SOURCES ... LINK ... [TIMEOUT S]) is a Criterion executable run by CTest.
function(ppn_test name)
    cmake_parse_arguments(ARG "" "TIMEOUT" "SOURCES;LINK" ${ARGN})
    if(NOT ARG_TIMEOUT)
        set(ARG_TIMEOUT 400) # it finds a hang, and must not be reached on a busy machine
    endif()
    add_executable(${name} ${ARG_SOURCES})
    target_link_libraries(${name} PRIVATE ppn_flags ${ARG_LINK} criterion no_certificates)
    target_link_options(${name} PRIVATE LINKER:--export-dynamic-symbol=mbedtls_x509_crt_parse_file)
    # Criterion's own macros trip these two.
    target_compile_options(${name} PRIVATE -Wno-conversion -Wno-sign-conversion -Wno-pedantic)
    # These macros expand to much code, and optimizing it takes longer than running it. So does UBSan, which is
    # there for the libraries.
    set_source_files_properties(${ARG_SOURCES} PROPERTIES COMPILE_OPTIONS "-O0;-U_FORTIFY_SOURCE;-fno-sanitize=undefined")
    set_property(GLOBAL APPEND PROPERTY PPN_UNIT_TESTS ${name})
    add_test(NAME ${name} COMMAND ${name} --verbose) # or else Criterion names no skip
    set_tests_properties(${name} PROPERTIES
        TIMEOUT ${ARG_TIMEOUT} FAIL_REGULAR_EXPRESSION "${PPN_TEST_FAILS}")
endfunction()

# A target for all but the programs of ppn_test, which take long to compile. Call it last.
function(ppn_target_without_unit_tests name)
    get_property(unit_tests GLOBAL PROPERTY PPN_UNIT_TESTS)
    add_custom_target(${name})
    set(folders ${PROJECT_SOURCE_DIR})
    while(folders)
        list(POP_FRONT folders folder)
        get_directory_property(below DIRECTORY ${folder} SUBDIRECTORIES)
        get_directory_property(targets DIRECTORY ${folder} BUILDSYSTEM_TARGETS)
        list(APPEND folders ${below})
        foreach(target ${targets})
            get_target_property(excluded ${target} EXCLUDE_FROM_ALL)
            if(NOT excluded AND NOT target IN_LIST unit_tests)
                add_dependencies(${name} ${target})
            endif()
        endforeach()
    endwhile()
endfunction()

# ppn_check(NAME COMMAND ... [TIMEOUT S]) is any other program or script run by CTest. The limit finds a hang;
# with sanitizers on a busy machine the longest one takes five minutes.
function(ppn_check name)
    cmake_parse_arguments(ARG "" "TIMEOUT" "COMMAND" ${ARGN})
    if(name MATCHES "^sim_")
        # A simulation gets only the CPU time that the system tests leave, so it may have to outlast all of them.
        set(ARG_TIMEOUT 2700)
    elseif(NOT ARG_TIMEOUT)
        set(ARG_TIMEOUT 900)
    endif()
    add_test(NAME ${name} COMMAND ${ARG_COMMAND})
    set_tests_properties(${name} PROPERTIES
        TIMEOUT ${ARG_TIMEOUT} FAIL_REGULAR_EXPRESSION "${PPN_TEST_FAILS}")
    # These start hundreds of helpers, which is slow with sanitizers. The long test lab/sanitized-rigs runs them.
    if(PPN_SANITIZE AND name MATCHES "^(vm_|unit_qcow2_check$|unit_input_programs$)")
        set_tests_properties(${name} PROPERTIES LABELS long)
    endif()
endfunction()

# ppn_fuzz(NAME SOURCES ... LINK ... [CORPUS NAME]) is a libFuzzer program fuzz_NAME; its seeds are in
# tests/fuzz/corpus/NAME (or the CORPUS named). tools/fuzz runs them all. With the preset asan it is a test of
# its seeds.
function(ppn_fuzz name)
    cmake_parse_arguments(ARG "" "CORPUS" "SOURCES;LINK" ${ARGN})
    if(NOT ARG_CORPUS)
        set(ARG_CORPUS ${name})
    endif()
    add_executable(fuzz_${name} ${ARG_SOURCES})
    target_link_libraries(fuzz_${name} PRIVATE ppn_flags ${ARG_LINK})
    if(NOT PPN_FUZZ)
        target_link_libraries(fuzz_${name} PRIVATE fuzz_replay)
        ppn_check(fuzz_${name} COMMAND find ${PROJECT_SOURCE_DIR}/tests/fuzz/corpus/${ARG_CORPUS} -type f
            -exec $<TARGET_FILE:fuzz_${name}> {} +)
        return()
    endif()
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
    file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/fuzz_${name}.corpus
        "${PROJECT_SOURCE_DIR}/tests/fuzz/corpus/${ARG_CORPUS}\n")
endfunction()
