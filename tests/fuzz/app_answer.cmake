ppn_fuzz(app_answer SOURCES app_answer.c LINK ppn_app_core)
