ppn_fuzz(figures SOURCES figures.c LINK ppn_monitor_core ppn_wire CORPUS wire_figures)
