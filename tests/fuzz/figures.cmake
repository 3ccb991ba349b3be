ppn_fuzz(figures SOURCES figures.c LINK ppn_figures ppn_wire CORPUS wire_figures)
