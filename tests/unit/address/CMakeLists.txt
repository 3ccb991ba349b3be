ppn_test(unit_address SOURCES address_test.c discovery_test.c routers_test.c LINK ppn_address_core)
ppn_test(unit_address_tunnel
    SOURCES tunnel_test.c ${PROJECT_SOURCE_DIR}/src/services/address/lan_link.c ${PROJECT_SOURCE_DIR}/src/node/keys/router.c
    LINK ppn_os PkgConfig::SODIUM)
