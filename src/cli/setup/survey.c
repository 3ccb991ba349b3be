// SPDX-License-Identifier: ISC
#include "cli/setup/survey.h"

#include <stdlib.h>
#include <string.h>

#include "lib/input/text.h"

enum { NUMBER_DIGITS_MAX = 17 };
enum { GLIBC_MINOR_MIN = 36 }; /* 2.36 is in Debian 12, on which the package is built */

struct ppn_slice enroll_fact(struct ppn_slice report, const char *key)
{
    static const char mark[] = "ppn-enroll ";
    struct ppn_slice value = ppn_slice("", 0);
    while (report.size > 0) {
        struct ppn_slice line = input_line(&report);
        if (!input_begins(line, mark))
            continue;
        line = input_after(line, strlen(mark));
        if (input_begins(line, key) && input_begins(input_after(line, strlen(key)), "="))
            value = input_trim(input_after(line, strlen(key) + 1));
    }
    return value;
}

const char *enroll_fact_text(struct ppn_slice report, const char *key,
                             char text[static ENROLL_FACT_MAX + 1])
{
    struct ppn_slice value = enroll_fact(report, key);
    size_t size = value.size < ENROLL_FACT_MAX ? value.size : ENROLL_FACT_MAX;
    for (size_t i = 0; i < size; i++)
        text[i] = (char)(value.data[i] >= ' ' && value.data[i] < 0x7f ? value.data[i] : '?');
    text[size] = '\0';
    return text;
}

bool enroll_fact_is(struct ppn_slice report, const char *key, const char *value)
{
    return ppn_slice_equal(enroll_fact(report, key), input_string(value));
}

/* Returns the fact as a number, or -1 if it is not one. */
static long long number(struct ppn_slice report, const char *key)
{
    char text[ENROLL_FACT_MAX + 1];
    struct ppn_slice digits = input_string(enroll_fact_text(report, key, text));
    return digits.size > 0 && digits.size <= NUMBER_DIGITS_MAX && input_only(digits, INPUT_DIGITS)
               ? strtoll(text, NULL, 10)
               : -1;
}

static enum ppn_error check_room(struct ppn_slice report, struct ppn_failure *failure)
{
    long long usr = number(report, "usr-kib"), var = number(report, "var-kib");
    long long free_mib = (usr < var ? usr : var) / 1024;
    int needed = enroll_fact_is(report, "qemu", "yes") ? ENROLL_SPACE_MIB : ENROLL_SPACE_NEW_MIB;
    if (usr < 0 || var < 0 || free_mib >= needed) /* apt checks the free space too */
        return PPN_OK;
    return ppn_fail(
        failure, PPN_ERROR_NO_SPACE,
        "has %lld MiB free in %s, and the installation needs %d MiB; free some space there",
        free_mib, usr < var ? "/usr" : "/var", needed);
}

bool enroll_is_tested_system(struct ppn_slice report)
{
    return enroll_fact_is(report, "system", "debian 12") ||
           enroll_fact_is(report, "system", "debian 13");
}

static bool is_derivative(struct ppn_slice report)
{
    struct ppn_slice parents = enroll_fact(report, "system-like");

    for (struct ppn_slice word; (word = input_word(&parents)).size > 0;) {
        if (ppn_slice_equal(word, input_string("debian")) ||
            ppn_slice_equal(word, input_string("ubuntu")))
            return true;
    }
    return false;
}

/* A derivative's age is determined from its C library, because each one numbers its releases
 * differently. */
static enum ppn_error check_system(struct ppn_slice report, struct ppn_failure *failure)
{
    char name[ENROLL_FACT_MAX + 1];
    if (enroll_is_tested_system(report) ||
        (is_derivative(report) && number(report, "glibc-minor") >= GLIBC_MINOR_MIN))
        return PPN_OK;

    (void)enroll_fact_text(report, "system", name);
    return ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                    "runs %.60s, and PPN needs Debian 12 or 13, Ubuntu 24.04 or later, Linux Mint "
                    "22 or later, or a system based on one of them",
                    name[0] != '\0' ? name : "an unknown system");
}

enum ppn_error enroll_check_machine(struct ppn_slice report, int64_t from_unix_s, int64_t to_unix_s,
                                    struct ppn_failure *failure)
{
    char text[ENROLL_FACT_MAX + 1];
    long long now = number(report, "now");
    if (check_system(report, failure) != PPN_OK)
        return PPN_ERROR_UNSUPPORTED;
    if (!enroll_fact_is(report, "architecture", "amd64") &&
        !enroll_fact_is(report, "architecture", "arm64"))
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                        "has the architecture %.60s, and PPN needs amd64 or arm64",
                        enroll_fact_text(report, "architecture", text));
    if (!enroll_fact_is(report, "systemd", "yes"))
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                        "did not boot with systemd, so nothing would start ppn-node; install the "
                        "package there by hand");
    if (!enroll_fact_is(report, "ipv6", "yes"))
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                        "runs without IPv6, which the mesh uses inside its tunnels. There, take "
                        "ipv6.disable=1 out of /etc/default/grub, run \"sudo update-grub\", and "
                        "restart it");
    if (now < from_unix_s - ENROLL_SKEW_MAX_S || now > to_unix_s + ENROLL_SKEW_MAX_S)
        return ppn_fail(
            failure, PPN_ERROR_CONFLICT,
            "has a clock that is %lld minutes %s this machine's. Check both with date, and correct "
            "the wrong one; sudo apt install systemd-timesyncd keeps it correct",
            llabs(now - from_unix_s) / 60, now < from_unix_s ? "behind" : "ahead of");
    return check_room(report, failure);
}

bool enroll_version(struct ppn_slice report, char version[static ENROLL_FACT_MAX + 1],
                    bool *packaged)
{
    *packaged = enroll_fact(report, "package").size > 0 &&
                !enroll_fact_is(report, "package-state", "not-installed");
    (void)enroll_fact_text(report, *packaged ? "package" : "program", version);
    char *dash = strchr(version, '-');
    if (!*packaged && dash != NULL) /* 1.0.0-dev comes before 1.0.0 */
        *dash = '~';
    return version[0] == '\0' ||
           (version[0] >= '0' && version[0] <= '9' &&
            input_only(input_string(version), INPUT_LETTERS INPUT_DIGITS ".+~:-"));
}
