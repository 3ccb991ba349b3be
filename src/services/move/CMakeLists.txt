ppn_subject(move LINK ppn_replica)
