ppn_fuzz(https_request SOURCES https_request.c LINK ppn_https_core)
