ppn_fuzz(vm_snapshots SOURCES vm_snapshots.c LINK ppn_vm_shell)
