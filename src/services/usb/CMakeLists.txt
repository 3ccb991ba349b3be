ppn_subject(usb LINK ppn_backup ppn_usb_sysfs)
ppn_library(usb_sysfs SOURCES sysfs/sysfs.c LINK ppn_usb_core ppn_os)
