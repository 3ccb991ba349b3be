file(GLOB sources CONFIGURE_DEPENDS *.c)
ppn_core(shared_core SOURCES ${sources} LINK ppn_wire PkgConfig::JANSSON PkgConfig::SODIUM)
