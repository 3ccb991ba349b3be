ppn_fuzz(vm_nbd_server SOURCES vm_nbd_server.c LINK ppn_vm_stream)
