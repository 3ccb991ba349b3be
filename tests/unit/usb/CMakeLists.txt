ppn_test(unit_usb SOURCES match_test.c sysfs_test.c LINK ppn_usb_sysfs)
