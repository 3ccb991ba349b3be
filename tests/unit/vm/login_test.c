// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "vm/guest/vm_login.h"

/* OpenSSH itself reads what is made for it. */

static const uint8_t secret[VM_LOGIN_SECRET] = {1, 2, 3};
static const uint8_t nonce[VM_LOGIN_SECRET] = {9};
static char directory[64];

static const char *path(const char *name)
{
    static char text[2][128];
    static int turn;
    turn = !turn;
    (void)snprintf(text[turn], sizeof(text[turn]), "%s/%s", directory, name);
    return text[turn];
}

static void save(const char *name, const char *text)
{
    FILE *file = fopen(path(name), "w");
    cr_assert_not_null(file);
    (void)fprintf(file, "%s\n", text);
    (void)fclose(file);
    (void)chmod(path(name), 0600);
}

/* What ssh-keygen says of a file, in one line. */
static void keygen(const char *options, const char *name, char *said, size_t capacity)
{
    char command[256];
    (void)snprintf(command, sizeof(command), "ssh-keygen %s %s 2>&1 | tr '\\n\\t' '  '", options,
                   path(name));
    FILE *pipe = popen(command, "r");
    cr_assert_not_null(pipe);
    size_t size = fread(said, 1, capacity - 1, pipe);
    said[size] = '\0';
    (void)pclose(pipe);
}

static void begin(void)
{
    (void)snprintf(directory, sizeof(directory), "/tmp/ppn-login-XXXXXX");
    cr_assert_not_null(mkdtemp(directory));
}

static void end(void)
{
    static const char *const names[] = {"host", "certificate"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        (void)unlink(path(names[i]));
    (void)rmdir(directory);
}

TestSuite(login, .init = begin, .fini = end);

Test(login, the_host_key_is_one_for_sshd)
{
    char file[VM_LOGIN_FILE_MAX], line[VM_LOGIN_LINE_MAX], said[1024];
    vm_login_host_file(secret, file);
    vm_login_public(secret, VM_LOGIN_HOST, line);
    save("host", file);
    keygen("-y -f", "host", said, sizeof(said));
    cr_expect_eq(strncmp(said, line, strlen(line)), 0, "%s is not %s", said, line);
    vm_login_public(secret, VM_LOGIN_AUTHORITY, said);
    cr_expect_str_neq(said, line);
}

Test(login, a_certificate_names_its_user_and_its_end)
{
    char key[VM_LOGIN_LINE_MAX], line[VM_LOGIN_LINE_MAX], said[1024];
    vm_login_public(nonce, VM_LOGIN_HOST, key);
    struct vm_login_ask ask = {key, "ada", "from attic", 1800000000, nonce};
    cr_assert_eq(vm_login_certify(secret, &ask, line), PPN_OK);
    save("certificate", line);
    keygen("-L -f", "certificate", said, sizeof(said));
    cr_expect(strstr(said, "user certificate"), "%s", said);
    cr_expect(strstr(said, "Key ID: \"from attic\""), "%s", said);
    cr_expect(strstr(said, "Principals:                  ada "), "%s", said);
    cr_expect(strstr(said, "permit-pty"), "%s", said);
    cr_expect(strstr(said, "2027-01-1"), "%s", said);
}

Test(login, only_a_key_is_certified)
{
    static const char *const wrong[] = {"",
                                        "ssh-rsa AAAA",
                                        "ssh-ed25519",
                                        "ssh-ed25519 AAAA",
                                        "ssh-ed25519 %%%%",
                                        "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAA"};
    char line[VM_LOGIN_LINE_MAX], key[VM_LOGIN_LINE_MAX];
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        struct vm_login_ask ask = {wrong[i], "ada", "x", 1, nonce};
        cr_expect_eq(vm_login_certify(secret, &ask, line), PPN_ERROR_INVALID, "%s", wrong[i]);
    }
    vm_login_public(nonce, VM_LOGIN_HOST, key);
    (void)strcat(key, " ada@attic");
    struct vm_login_ask ask = {key, "ada", "x", 1, nonce};
    cr_expect_eq(vm_login_certify(secret, &ask, line), PPN_OK);
}
