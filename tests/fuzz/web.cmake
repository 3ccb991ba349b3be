ppn_fuzz(web SOURCES web.c LINK ppn_web ppn_web_arguments ppn_api)
