ppn_subject(trash LINK ppn_replica)
