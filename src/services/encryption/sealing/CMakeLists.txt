ppn_subject(sealing LINK ppn_upgrade)
