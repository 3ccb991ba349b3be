ppn_core(placement SOURCES fit.c rank.c text.c what_if.c LINK ppn_base)
