ppn_test(unit_passkey SOURCES assertion_test.c LINK ppn_passkey_verify)
