ppn_library(admin SOURCES partly_signed.c admin_key.c last_signed.c admin_log.c
            LINK ppn_admission ppn_input ppn_os ppn_base PkgConfig::SODIUM)
