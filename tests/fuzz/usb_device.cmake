ppn_fuzz(usb_device SOURCES usb_device.c LINK ppn_usb_core)
