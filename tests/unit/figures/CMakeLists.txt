ppn_test(unit_figures SOURCES figures_test.c LINK ppn_figures ppn_host ppn_wire)
