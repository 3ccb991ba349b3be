ppn_library(store
    SOURCES store.c store_batch.c store_check.c store_env.c store_format.c store_legacy.c
            store_reserve.c store_value.c store_writer.c
    LINK ppn_os PkgConfig::LMDB Threads::Threads)
