ppn_fuzz(backup_schedule SOURCES backup_schedule.c LINK ppn_backup)
