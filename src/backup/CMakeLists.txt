file(GLOB sources CONFIGURE_DEPENDS *.c)
ppn_core(backup SOURCES ${sources} LINK ppn_base)
