// SPDX-License-Identifier: ISC
#include "services/report/core/redact.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "lib/base/random.h"
#include "services/report/core/vocabulary.h"

static struct report_redactor *redactor;
static char out[REPORT_TEXT_MAX];

static void begin(void)
{
    redactor = report_redactor_new();
}

static void end(void)
{
    free(redactor);
}

TestSuite(redact, .init = begin, .fini = end);

static void expect(const char *text, const char *wanted)
{
    cr_expect_str_eq(report_redact(redactor, text, out), wanted);
}

static void expect_unchanged(const char *text)
{
    expect(text, text);
}

Test(redact, the_vocabulary_is_sorted)
{
    cr_assert_gt(report_vocabulary_count, 1000);
    for (size_t i = 1; i < report_vocabulary_count; i++)
        cr_assert_lt(strcmp(report_vocabulary[i - 1], report_vocabulary[i]), 0);
}

Test(redact, keeps_what_explains_a_fault)
{
    expect_unchanged(
        "2027-01-04T14:46:21+0000 ppn-node[812]: level=warn event=copy-failed failures=3");
    expect_unchanged("cannot open /var/lib/ppn/vms/disk.qcow2: No space left on device (-28)");
    expect_unchanged(
        "systemd[1]: ppn-node.service: Main process exited, code=killed, status=6/ABRT");
    expect_unchanged(
        "version 0.6.0-dev has 95% of 1.5G at 03:00:07, udp:51820-52077. Use --force!");
    expect_unchanged("Input/output error; Connection reset by peer; Operation not permitted");
}

Test(redact, keeps_the_location_of_a_crash_and_the_errors_of_qemu)
{
    expect_unchanged("level=fatal event=assertion file=src/vm/replica/vm_replica_apply.c line=88");
    expect_unchanged("KVM: entry failed, hardware error 0x80000021; failed to set MSR 0x10a");
    expect_unchanged("qcow2: Marking image as corrupt: Preventing invalid write at 0x7d00000000");
    expect_unchanged("Invalid cross-device link; Function not implemented; Trace/breakpoint trap");
    expect("0x3c970e123456 0xfeedme", "word-1 word-2");
}

Test(redact, a_code_stays_even_if_a_vm_has_its_name)
{
    report_add_name(redactor, REPORT_VM, "backup");
    expect("event=task-step kind=backup step=backup vm=backup kind=hunter2",
           "event=task-step kind=backup step=backup vm=vm-1 kind=word-1");
}

Test(redact, a_name_has_one_alias_even_if_it_is_an_ordinary_word)
{
    report_add_name(redactor, REPORT_NODE, "server");
    report_add_name(redactor, REPORT_VM, "vm");
    report_add_logged_names(redactor, "event=owner vm=files node=none holder=backup on=-");

    expect("Server, files.server.ppn and files.", "node-1, vm-2.node-1.ppn and vm-2.");
    expect("pool.ppn is in the pool; 7.7.ppn", "pool.ppn is in the pool; removed.removed.ppn");
    expect("event=vm vm=vm node=none holder=backup", "event=vm vm=vm-1 node=none holder=node-2");
}

Test(redact, addresses)
{
    expect("192.168.1.5:51820, 10.0.0.0/8 and 192.168.1.5.", "ipv4-1:51820, ipv4-2/8 and ipv4-1.");
    expect("using nameserver 192.168.1.5#53", "using nameserver ipv4-1#53");
    expect("[2001:470::7]:443 address:2001:470::7: failed",
           "[address-1]:443 address:address-1: failed");
    expect("52:54:00:12:34:56 ::ffff:1.2.3.4 1:2:3:4:5:6:7:8", "address-2 address-3 address-4");
    expect("10.0.0.1-10.0.0.9 mail.server.net", "word-1 word-2");
    expect("to=https://u:1@host/a?key=disk,7 (me@example.org)", "to=url-1 (url-2)");
    expect("vms/0198c3de-7a11-7c3e-9f00-3a1b2c3d4e5f/lock", "vms/id-1/lock");
}

Test(redact, secrets_and_unknown_words)
{
    expect("words=\"agent alarm bell\" token=1234 size=5", "words=removed token=removed size=5");
    expect("password=\"not closed", "password=removed");
    expect("cannot read M\xc3\xbcller.xlsx: hunter2", "cannot read word-1: word-2");
    expect("4111111111111111 acorn\x1b", "id-1 word-3");
}

Test(redact, no_part_of_a_random_key_survives)
{
    static const char *const alphabets[] = {
        "0123456789abcdef", "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567",
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/",
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"};
    static const char *const before[] = {"",          "key=",          "text=\"",
                                         "/var/lib/", "https://host/", "event="};
    struct ppn_random random;
    ppn_random_init(&random, 92);

    for (size_t round = 0; round < 3000; round++) {
        const char *letters = alphabets[round % 4];
        char key[44] = "", line[80];
        for (size_t i = 0; i < sizeof(key) - 1; i++)
            key[i] = letters[ppn_random_below(&random, strlen(letters))];
        (void)snprintf(line, sizeof(line), "%s%s= failed", before[ppn_random_below(&random, 6)],
                       key);

        report_redact(redactor, line, out);
        for (size_t i = 0; i + 8 < sizeof(key); i++) {
            if (memmem(out, strlen(out), key + i, 8) != NULL)
                cr_assert_fail("%s became %s", line, out);
        }
    }
}

Test(redact, limits)
{
    static char text[3 * REPORT_TEXT_MAX];
    for (size_t i = 0; i + 6 < sizeof(text); i += 5)
        memcpy(text + i, "disk ", sizeof("disk "));
    size_t size = strlen(report_redact(redactor, text, out));
    cr_expect(size > REPORT_TEXT_MAX - 6 && (size % 5 == 0 || size % 5 == 4));

    for (int i = 0; i < REPORT_ALIASES_MAX; i++) {
        (void)snprintf(text, sizeof(text), "x%d", i);
        report_add_name(redactor, REPORT_VM, text);
    }
    expect("x0 hunter2", "vm-1 removed");
}
