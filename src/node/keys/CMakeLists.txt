file(GLOB sources CONFIGURE_DEPENDS *.c)
ppn_library(node_keys SOURCES ${sources} LINK ppn_node_peers ppn_keys ppn_attest_ecdsa ppn_host ppn_vm_shell)
