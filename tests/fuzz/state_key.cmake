ppn_fuzz(state_key SOURCES state_key.c LINK ppn_state_key_wrap)
