ppn_fuzz(write_log SOURCES write_log.c LINK ppn_log_file)
