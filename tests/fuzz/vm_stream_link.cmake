ppn_fuzz(vm_stream_link SOURCES vm_stream_link.c LINK ppn_vm_stream ppn_vm_chain)
