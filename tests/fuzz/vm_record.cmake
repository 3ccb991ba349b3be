ppn_fuzz(vm_record SOURCES vm_record.c LINK ppn_vm_shell)
