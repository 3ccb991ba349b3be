ppn_fuzz(history_entry SOURCES history_entry.c ${PROJECT_SOURCE_DIR}/src/services/history/json/history_entry.c LINK ppn_api)
