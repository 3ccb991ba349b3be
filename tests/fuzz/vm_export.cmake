ppn_fuzz(vm_export SOURCES vm_export.c LINK ppn_unpack ppn_vm_json)
