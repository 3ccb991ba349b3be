// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "services/files/reader/files_appliance.h"
#include "services/files/reader/files_console.h"

static char folder[] = "/tmp/ppn-appliance.XXXXXX", from[OS_PATH_MAX];

static bool holds(const char *script)
{
    return system(script) == 0; /* NOLINT(cert-env33-c) */
}

/* A host whose /lib is a link. The library's file name does not begin with its soname. */
static void make_host(void)
{
    cr_assert(mkdtemp(folder) != NULL && chdir(folder) == 0);
    (void)snprintf(from, sizeof(from), "%s/from", folder);
    cr_assert(holds("mkdir -p from lists usr/lib && ln -s usr/lib lib && echo bash >from/packages"
                    " && touch -d 2020-01-01 from && echo text >lib/libsample.so.1.txt"
                    " && cp '" SAMPLE_LIBRARY "' lib/libsample-1.0.so"
                    " && cp '" SAMPLE_LIBRARY "' lib/libsample-1.9.so"
                    " && ln -s libsample-1.0.so lib/libsample.so.1"
                    " && ln -s libsample.so.1 lib/libsample.so"
                    " && printf \" $PWD/lib/libsample%s\\n\" .so.1.txt .so.1 -1.0.so >lists/a.list"
                    " && echo \" $PWD/lib/libsample.so\" >lists/a-dev.list"));
}

static void remove_host(void)
{
    cr_assert_eq(os_delete(folder, NULL), PPN_OK);
}

TestSuite(appliance, .init = make_host, .fini = remove_host);

static void prepare(void)
{
    const char *command[] = {"sh", "-c", "for f in $0/lists/*; do cat $f; printf '\\t'; done",
                             folder, NULL};
    struct ppn_failure failure;
    cr_assert_eq(files_appliance_prepare(from, "to", command, &failure), PPN_OK, "%s",
                 failure.text);
    cr_expect(holds("cmp from/packages to/packages"));
    cr_expect(holds("[ ! to -nt from ]"), "supermin would never use its cache");
}

static void expect_packaged_link(void)
{
    prepare();
    cr_expect(holds("[ \"$(cat to/ppn-excludefiles)\" = -$PWD/lib/libsample.so.1 ]"));
    cr_expect(holds("mkdir root && tar -xf to/ppn-links.tar -C root"
                    " && [ $(readlink root$PWD/usr/lib/libsample.so.1) = libsample-1.0.so ]"));
}

Test(appliance, links_that_lead_to_packaged_files_stay)
{
    prepare();
    cr_expect(holds("[ ! -s to/ppn-excludefiles ] && [ $(tar -tf to/ppn-links.tar) = ./ ]"));
}

Test(appliance, a_link_that_ldconfig_has_changed_leads_to_the_packaged_file_again)
{
    cr_assert(holds("/sbin/ldconfig -n lib && [ lib/libsample.so.1 -ef lib/libsample-1.9.so ]"));
    expect_packaged_link();
}

Test(appliance, so_does_a_link_into_another_folder)
{
    cr_assert(holds("ln -sf /opt/lib/libsample-1.0.so lib/libsample.so.1"));
    expect_packaged_link();
}

Test(appliance, a_failed_listing_is_named)
{
    struct ppn_failure failure;
    cr_assert_neq(files_appliance_prepare(from, "to", (const char *[]){"false", NULL}, &failure),
                  PPN_OK);
    cr_expect(strstr(failure.text, "false failed") != NULL, "%s", failure.text);
}

#define WARNING "qemu-system-x86_64: warning: TCG doesn't support requested feature\n"
#define PANIC   "[    2.1] Kernel panic - not syncing: Attempted to kill init!"
#define MISSING                                                                                    \
    ": error while loading shared libraries: libstdc++.so.6: cannot open shared object file: No "  \
    "such file or directory"

Test(console, the_error_has_the_cause_and_a_next_step)
{
    static const char *const cases[][2] = {
        {WARNING "mdadm" MISSING "\r\nguestfsd\r\nguestfsd" MISSING "\r\nRebooting.\r\n",
         "guestfsd" MISSING ". Reinstall that library"},
        {"/bin/bash" MISSING "\r\n" PANIC "\r\n", "/bin/bash" MISSING ". Reinstall that library"},
        {"supermin: waiting another 1024000000 ns for /dev/sdb\r\n" PANIC, PANIC ". Install"},
        {"qemu: \033[2J\xc3", "qemu: ?[2J?. Check QEMU"},
        {WARNING PANIC "\r\n", PANIC ". Install another kernel"},
        {WARNING "qemu-system-x86_64: cannot set up guest memory\nqemu: second",
         "qemu-system-x86_64: cannot set up guest memory. Check QEMU"},
        {"supermin: failed to find a suitable kernel.", /* without the end of its line */
         "supermin: failed to find a suitable kernel. Check for a kernel"},
        {WARNING, "it failed. Reinstall libguestfs"}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct files_console console = {};
        char text[PPN_FAILURE_TEXT_MAX];
        for (unsigned n = 0; n < 2 * FILES_CONSOLE_LINE_MAX; n++)
            files_console_add(&console, "x", 1);
        files_console_add(&console, "\n", 1);
        for (const char *at = cases[i][0]; *at != '\0'; at++)
            files_console_add(&console, at, 1);

        files_console_explain(&console, "it failed.\nAdvice", text, sizeof(text));
        cr_expect(strstr(text, cases[i][1]) == text, "%s", text);
    }
}
