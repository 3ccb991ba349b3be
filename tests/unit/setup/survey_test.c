// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "../input/files.h"
#include "cli/setup/package.h"
#include "cli/setup/survey.h"
#include "lib/input/text.h"
#include "lib/os/os_address.h"
#include "lib/os/os_public.h"

enum { NOW_S = 1000000 };

/* The report of a suitable machine, mixed with the output of a login script. `more` comes last, so
 * its facts take precedence. */
static struct ppn_slice report(const char *more)
{
    static const char *const facts[] = {"system=debian 13", "architecture=amd64", "systemd=yes",
                                        "ipv6=yes",         "now=1000000",        "usr-kib=9000000",
                                        "var-kib=9000000"};
    static char text[FILE_MAX];
    text[0] = '\0';
    for (size_t i = 0; i < sizeof(facts) / sizeof(facts[0]); i++)
        append(text, "ppn-enroll %s\n%s\n", facts[i],
               ONE_OF("", "Welcome!", "system=other", "ppn-enroll", "ppn-enroll systems=x",
                      "ppn-enroll now", "\033[0m\xff"));
    append(text, "ppn-enroll %s\n", more);
    return input_string(text);
}

#define DERIVED(system, like, glibc)                                                               \
    "system=" system "\nppn-enroll system-like=" like "\nppn-enroll glibc-minor=" #glibc

Test(survey, names_what_a_machine_lacks)
{
    static const char *const cases[][2] = {
        {"system=debian 12", NULL},
        {DERIVED("ubuntu 24.04", "debian", 39), NULL},
        {DERIVED("linuxmint 22.1", "ubuntu debian", 39), NULL},
        {DERIVED("linuxmint 6", "debian", 36), NULL},
        {DERIVED("elementary 8", "ubuntu", 39), NULL},
        {DERIVED("ubuntu 22.04", "debian", 35), "Ubuntu 24.04 or later"},
        {DERIVED("rocky 10", "rhel fedora", 39), "runs rocky 10"},
        {"now=1000300", NULL},
        {"var-kib=100000\nppn-enroll qemu=yes", NULL},
        {"system=debian 11", "runs debian 11"},
        {"system=\033]0;x\a", "runs ?]0;x?"},
        {"system=", "unknown system"},
        {"architecture=armhf", "armhf"},
        {"systemd=", "systemd"},
        {"ipv6=", "ipv6.disable"},
        {"now=1003600", "60 minutes ahead"},
        {"now=999400", "10 minutes behind"},
        {"now=99999999999999999999999", "clock"},
        {"var-kib=102400", "100 MiB free in /var"}};
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        const char *const *one = cases[seed % (sizeof(cases) / sizeof(cases[0]))];
        struct ppn_failure why = {0};
        choose_from(seed);
        enum ppn_error error = enroll_check_machine(report(one[0]), NOW_S, NOW_S, &why);
        cr_assert_eq(error == PPN_OK, one[1] == NULL, "%s: %s", one[0], why.text);
        cr_assert(one[1] == NULL || strstr(why.text, one[1]) != NULL, "%s", why.text);
    }
}

Test(survey, versions_compare_as_dpkg_does)
{
    char version[ENROLL_FACT_MAX + 1];
    bool packaged;
    choose_from(0);
    cr_assert(enroll_version(report("program="), version, &packaged) && version[0] == '\0');
    cr_assert(enroll_version(report("program=0.3.0-dev"), version, &packaged) && !packaged);
    cr_assert(enroll_is_later("0.3.0", version) && enroll_is_later("0.3.0~dev.1+g0", version));
    cr_assert(enroll_version(report("package=0.10.0"), version, &packaged) && packaged);
    cr_assert(enroll_is_later(version, "0.9.0") && !enroll_is_later(version, version));
    cr_assert_not(enroll_version(report("package=--help"), version, &packaged));
}

Test(survey, knows_private_hosts)
{
    const char *hosts[] = {
        "office.example.org:51819", "198.51.100.9:1", "[2001:db8::1]:1", "a.milan",
        "100.64.0.1:51819",         "[fd00::1]:1",    "attic:51820",     "attic.LOCAL:1"};
    for (size_t i = 0; i < sizeof(hosts) / sizeof(hosts[0]); i++)
        cr_expect_eq(os_host_is_private(hosts[i]), i >= 4, "%s", hosts[i]);
}

Test(survey, knows_public_addresses)
{
    const char *addresses[] = {"198.51.100.9", "172.32.0.1",   "2001:db8::1", "192.0.2.7",
                               "100.128.0.7",  "198.17.255.1", "198.20.0.1",  "10.0.0.1",
                               "172.31.0.1",   "192.168.1.1",  "100.64.0.1",  "127.0.0.1",
                               "169.254.0.1",  "224.0.0.7",    "192.0.0.2",   "198.18.0.1",
                               "198.19.255.1", "fd00::1",      "fe80::1",     "::"};
    for (size_t i = 0; i < sizeof(addresses) / sizeof(addresses[0]); i++) {
        struct ppn_endpoint endpoint;
        cr_assert_eq(os_endpoint_parse(addresses[i], 1, &endpoint), PPN_OK);
        cr_expect_eq(os_address_is_public(endpoint.address), i < 7, "%s", addresses[i]);
    }
}
