file(GLOB sources CONFIGURE_DEPENDS *.c)
ppn_core(ownership SOURCES ${sources} LINK ppn_model PkgConfig::SODIUM)
