ppn_core(fleet SOURCES fleet.c origin.c answer.c claim.c target.c rows.c out.c view.c LINK ppn_model)
