ppn_subject(backup LINK ppn_clone ppn_restic)
ppn_starts_helpers(restic.c)
add_subdirectory(restic)
add_subdirectory(usb)
