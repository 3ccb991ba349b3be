ppn_test(unit_input SOURCES file_name_test.c files.c invite_test.c secret_test.c ssh_key_test.c stick_test.c user_data_test.c words_test.c
    LINK ppn_input_user_data ppn_admission)
ppn_check(unit_input_programs COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/programs ${CMAKE_BINARY_DIR}/bin)
