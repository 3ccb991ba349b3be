ppn_test(unit_address SOURCES address_test.c discovery_test.c routers_test.c LINK ppn_address_core)
