pkg_check_modules(EXPAT REQUIRED IMPORTED_TARGET expat)
ppn_library(s3_xml SOURCES s3_xml.c LINK ppn_base PkgConfig::EXPAT PkgConfig::JANSSON)
ppn_library(s3 SOURCES s3_access.c s3_address.c s3_client.c s3_locks.c s3_policy.c s3_sign.c
    LINK ppn_s3_xml ppn_input ppn_os PkgConfig::CURL PkgConfig::OPENSSL PkgConfig::SODIUM)
