ppn_library(vm_key SOURCES vm_key.c LINK ppn_base PkgConfig::SODIUM)
