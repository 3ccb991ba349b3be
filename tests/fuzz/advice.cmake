ppn_fuzz(advice SOURCES advice.c LINK ppn_advice_json)
