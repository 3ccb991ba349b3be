ppn_fuzz(pool_restore SOURCES pool_restore.c LINK ppn_backup_settings)
