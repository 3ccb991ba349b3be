ppn_fuzz(history_entry SOURCES history_entry.c ${PROJECT_SOURCE_DIR}/src/node/api/history_entry.c LINK ppn_api)
