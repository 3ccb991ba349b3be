ppn_test(unit_transfer SOURCES frame_test.c pace_test.c pull_test.c LINK ppn_transfer)
ppn_test(unit_transfer_files SOURCES files_test.c LINK ppn_os ppn_os_sha256)
