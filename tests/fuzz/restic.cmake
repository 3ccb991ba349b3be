ppn_fuzz(restic SOURCES restic.c LINK ppn_restic_job)
ppn_fuzz(restic_format SOURCES restic_format.c LINK ppn_restic_job)
ppn_fuzz(restic_escrow SOURCES restic_escrow.c LINK ppn_restic_job ppn_vm_key)
ppn_fuzz(restic_checkpoint SOURCES restic_checkpoint.c LINK ppn_restic_job)
