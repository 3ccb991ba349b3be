ppn_library(state_key_wrap SOURCES wrap/wrap.c LINK ppn_admission ppn_wire ppn_os PkgConfig::JANSSON PkgConfig::SODIUM)
ppn_subject(state_key LINK ppn_node_api ppn_state_key_wrap ppn_attest_ecdsa)
