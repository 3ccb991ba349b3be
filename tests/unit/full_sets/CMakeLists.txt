# The product has fewer than 64 features and configuration rows. These tests fill both tables to their limits, in
# copies of the sources that take the place of the libraries' objects.
set(src ${PROJECT_SOURCE_DIR}/src)
set(full ${CMAKE_CURRENT_BINARY_DIR}/full)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
    ${src}/lib/model/features.c ${src}/lib/model/features.h ${src}/lib/model/vm_fields.c)

function(copy_with file pattern replacement)
    file(READ ${src}/${file} text)
    string(REGEX REPLACE "${pattern}" "${replacement}" changed "${text}")
    if(changed STREQUAL text)
        message(FATAL_ERROR "src/${file} no longer has ${pattern}")
    endif()
    file(WRITE ${full}/${file}.new "${changed}")
    file(COPY_FILE ${full}/${file}.new ${full}/${file} ONLY_IF_DIFFERENT)
endfunction()

# The added features come last, and are named after their bits.
file(STRINGS ${src}/lib/model/features.h all REGEX "define PPN_FEATURES_ALL")
string(REGEX MATCH "[0-9]+" count "${all}")
set(features "")
foreach(bit RANGE ${count} 126)
    string(APPEND features "\n    {\"bit-${bit}\", \"use bit ${bit}\"},")
endforeach()
copy_with(lib/model/features.h "(define PPN_FEATURES_ALL [^0-9]*)[0-9]+" "\\1PPN_FEATURES_MAX")
copy_with(lib/model/features.c "},\n};" "},${features}\n};")

# The added rows come first, so that the real ones get the highest bits. They all send no_network, under new tags.
file(STRINGS ${src}/lib/model/vm_fields.c real REGEX "^ +{CONFIG\\(")
list(LENGTH real count)
set(rows "")
foreach(row RANGE ${count} 127)
    string(APPEND rows "\n    {CONFIG(no_network, \"added${row}\", BOOL), .tag = 1000 + ${row}},")
endforeach()
copy_with(lib/model/vm_fields.c "(config_rows\\[\\] = {)" "\\1${rows}")

add_library(full_sets OBJECT ${full}/lib/model/features.c ${full}/lib/model/vm_fields.c ${src}/api/api_json.c)
target_link_libraries(full_sets PUBLIC ppn_flags)

ppn_test(unit_full_sets SOURCES full_sets_test.c ../vm/fields_test.c ../cli/apply_test.c
    LINK full_sets ppn_cli ppn_api ppn_placement ppn_vm_shell ppn_wire)

add_executable(full_sets_messages messages.c)
target_link_libraries(full_sets_messages PRIVATE full_sets ppn_api ppn_wire)
add_test(NAME unit_released_decoders COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/released-decoders
    $<TARGET_FILE:full_sets_messages> ${CMAKE_C_COMPILER} ${MSGPACK_LIBRARY})
set_tests_properties(unit_released_decoders PROPERTIES SKIP_RETURN_CODE 77)
if(PPN_SANITIZE) # Nearly all of its time goes to compiling the earlier releases' decoders.
    set_tests_properties(unit_released_decoders PROPERTIES LABELS long)
endif()

foreach(target full_sets unit_full_sets full_sets_messages)
    target_include_directories(${target} BEFORE PRIVATE ${full})
endforeach()
