ppn_fuzz(app_logins SOURCES app_logins.c LINK ppn_app_core)
