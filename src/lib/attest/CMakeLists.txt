ppn_core(attest SOURCES policy.c quote.c LINK ppn_base PkgConfig::SODIUM)
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET GLOBAL gnutls)
ppn_library(attest_ecdsa SOURCES ecdsa.c LINK ppn_attest PkgConfig::GNUTLS)
