// SPDX-License-Identifier: ISC

/* Criterion starts a process for each test, and each one starts libgit2, which Criterion needs for
 * its diffs. That reads all certificates of the machine with mbed TLS, and takes longer than most
 * tests. PPN itself uses neither library. */

int mbedtls_x509_crt_parse_file(void *chain, const char *path);

int mbedtls_x509_crt_parse_file(void *chain, const char *path)
{
    (void)chain;
    (void)path;
    return 0;
}
