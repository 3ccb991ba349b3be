ppn_subject(events LINK ppn_status ppn_paths ppn_history_json ppn_failover)
