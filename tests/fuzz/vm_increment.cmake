ppn_fuzz(vm_increment SOURCES vm_increment.c LINK ppn_vm_shell)
