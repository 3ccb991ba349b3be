ppn_fuzz(vpn_endpoint SOURCES vpn_endpoint.c LINK ppn_vpn)
