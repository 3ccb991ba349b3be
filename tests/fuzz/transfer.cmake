ppn_fuzz(transfer SOURCES transfer.c LINK ppn_transfer)
