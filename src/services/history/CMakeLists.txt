ppn_library(history_json SOURCES json/history_entry.c LINK ppn_api)
ppn_subject(history LINK ppn_events ppn_history_json ppn_people)
