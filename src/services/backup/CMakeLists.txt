ppn_subject(backup FOLDERS state secrets destination protection create restore retention verify schedule
    LINK ppn_clone ppn_restic ppn_state_key)
ppn_starts_helpers(destination/restic.c)
ppn_add_subfolders()
