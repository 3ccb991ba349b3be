ppn_subject(members LINK ppn_status ppn_upgrade)
