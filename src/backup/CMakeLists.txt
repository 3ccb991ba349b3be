ppn_subject(backup LINK ppn_clone ppn_restic ppn_state_key)
ppn_starts_helpers(restic.c)
add_subdirectory(restic)
add_subdirectory(usb)
