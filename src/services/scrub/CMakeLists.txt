ppn_subject(scrub LINK ppn_replica)
