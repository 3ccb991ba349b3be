ppn_core(base SOURCES advice_packed.c assert.c error.c hash.c host.c id.c log.c name.c random.c retry.c slice.c
    span.c step.c)
ppn_library(advice_json SOURCES advice_json.c LINK ppn_base PkgConfig::JANSSON)
