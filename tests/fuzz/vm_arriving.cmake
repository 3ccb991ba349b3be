ppn_fuzz(vm_arriving SOURCES vm_arriving.c LINK ppn_vm_shell)
