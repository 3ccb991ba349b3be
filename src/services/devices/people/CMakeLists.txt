ppn_subject(people LINK ppn_node_api PkgConfig::GNUTLS)
