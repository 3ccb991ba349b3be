ppn_library(vm_key SOURCES backup_key.c vm_key.c LINK ppn_model PkgConfig::SODIUM)
file(GLOB sources CONFIGURE_DEPENDS *.c)
list(FILTER sources EXCLUDE REGEX "/(backup|vm)_key\\.c$")
ppn_core(keys SOURCES ${sources} LINK ppn_attest ppn_vm_key ppn_model PkgConfig::SODIUM)
