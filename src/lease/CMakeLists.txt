file(GLOB sources CONFIGURE_DEPENDS *.c)
ppn_core(lease SOURCES ${sources} LINK ppn_base)
