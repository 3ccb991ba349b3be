ppn_add_subfolders()
file(GLOB sources CONFIGURE_DEPENDS api/*.c)
ppn_library(encryption_api SOURCES ${sources} LINK ppn_node_api)
