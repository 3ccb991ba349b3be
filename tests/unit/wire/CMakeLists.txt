ppn_test(unit_wire SOURCES codec_test.c channel_test.c firmware_test.c path_test.c samples.c samples_vm_care.c
    LINK ppn_wire)
