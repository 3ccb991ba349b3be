ppn_fuzz(caa_record SOURCES caa_record.c ${PROJECT_SOURCE_DIR}/src/node/reach/caa.c LINK ppn_model)
