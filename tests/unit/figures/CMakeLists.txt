ppn_test(unit_figures SOURCES figures_test.c LINK ppn_monitor ppn_wire)
