ppn_core(placement SOURCES failover.c fit.c lan.c rank.c text.c what_if.c LINK ppn_model)
