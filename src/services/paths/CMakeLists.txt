ppn_subject(paths LINK ppn_address)
