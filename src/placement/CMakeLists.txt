ppn_core(placement SOURCES fit.c lan.c rank.c text.c what_if.c LINK ppn_base)
