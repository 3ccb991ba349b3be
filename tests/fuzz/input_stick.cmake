ppn_fuzz(input_stick SOURCES input_stick.c LINK ppn_input)
