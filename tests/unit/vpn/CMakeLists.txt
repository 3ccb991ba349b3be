ppn_test(unit_vpn SOURCES election_test.c pcs_test.c LINK ppn_vpn_core ppn_pcs)
