ppn_fuzz(vm_stream SOURCES vm_stream.c LINK ppn_vm_stream)
