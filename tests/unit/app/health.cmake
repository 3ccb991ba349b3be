ppn_test(unit_app_health SOURCES health_test.c report_test.c LINK ppn_app_core ppn_monitor_core ppn_vm_shell ppn_vm)
