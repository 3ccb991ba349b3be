ppn_fuzz(zone SOURCES zone.c LINK ppn_os)
