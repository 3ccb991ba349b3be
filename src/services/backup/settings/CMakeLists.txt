ppn_subject(backup_settings LINK ppn_backup ppn_change ppn_https ppn_monitor ppn_people ppn_vpn ppn_zone)
