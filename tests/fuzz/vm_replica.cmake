ppn_fuzz(vm_replica SOURCES vm_replica.c LINK ppn_vm_shell ppn_vm_chain)
