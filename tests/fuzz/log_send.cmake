ppn_fuzz(log_send SOURCES log_send.c LINK ppn_log_send_nbd ppn_write_log)
