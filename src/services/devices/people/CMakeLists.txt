ppn_subject(people LINK ppn_node_api ppn_pcs PkgConfig::GNUTLS)
