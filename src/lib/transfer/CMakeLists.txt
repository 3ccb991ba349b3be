ppn_core(transfer
    SOURCES transfer_chunk.c transfer_frame.c transfer_pace.c transfer_pull.c transfer_retry.c
    LINK ppn_base PkgConfig::SODIUM)
