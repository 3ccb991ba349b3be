ppn_subject(vms_routes LINK ppn_backup ppn_events ppn_wake_core)
