ppn_test(unit_app_answer SOURCES answer_test.c LINK ppn_app_core)
