// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/name.h"
#include "lib/base/random.h"
#include "vm/core/vm_report.h"
#include "vm/guest/vm_agent.h"

#define MIB(n) ((uint64_t)(n) << 20)

static struct vm_report_reader reader;
static struct vm_app_report app;
static struct vm_report report;
static struct ppn_instant now;

static bool reads(const char *text)
{
    return vm_report_read(&reader, text, &app);
}

Test(report, the_last_complete_report_counts)
{
    cr_expect(reads("usage 1 2\nproblem a error b\napp failed\nready x ok\napp ok\napp fai"));
    cr_expect(app.ok && app.usage.total_bytes == 0 && app.problems[0].code[0] == '\0');
    cr_expect(reads("led\n") && !app.ok);
    cr_expect_not(reads("no app ok\napp okay\n\napp ok"));
}

Test(report, bad_lines_are_left_out_and_texts_are_cleaned)
{
    cr_assert(reads("usage 9 8\nusage -1 5\nusage 1 0\nusage 1\nusage 1 2G\n"
                    "usage 1 18446744073709551621\nproblem  error x\nproblem <b> error x\n"
                    "problem a errors x\nproblem a info x\nproblem one error \x1b[2J\xc3\n"
                    "problem two warning\nproblem a-code-that-is-far-too-long warning x\n"
                    "problem four error x\napp ok\n"));
    cr_expect(app.usage.used_bytes == 8 && app.usage.total_bytes == 8);
    cr_expect_str_eq(app.problems[0].text, "?(2J?");
    cr_expect(app.problems[0].error && !app.problems[1].error);
    cr_expect_str_eq(app.problems[2].code, "a-code-that-is-far-too-");
    vm_report_hear(&report, &app, true);
    cr_expect_str_eq(report.heard.problems[0].code, "one");
    cr_expect_str_empty(report.heard.problems[0].text, "an encrypted VM tells no text");
}

Test(report, a_guest_gets_no_markup_into_a_chat)
{
    cr_assert(reads("problem a error @all [Log in](http://a.test) <!here>\napp ok\n"));
    cr_expect_str_eq(app.problems[0].text, "?all (Log in)(http://a.test) (!here)");
}

Test(report, any_report_arrives_intact_wherever_it_is_split)
{
    struct ppn_random random;
    ppn_random_init(&random, 1);
    for (int round = 0; round < 2000; round++) {
        char words[400] = "", text[600], head[600] = "";
        uint64_t total = 1 + ppn_random_below(&random, PPN_DISK_USAGE_MAX);
        uint64_t used = ppn_random_below(&random, total);
        for (uint64_t i = ppn_random_below(&random, sizeof(words)); i-- > 0;)
            words[i] = (char)('a' + ppn_random_below(&random, 30));
        (void)snprintf(text, sizeof(text),
                       "usage %" PRIu64 " %" PRIu64 "\nproblem c warning %s\napp ok\n", used, total,
                       words);
        size_t cut = ppn_random_below(&random, strlen(text));
        (void)ppn_text_copy(head, cut + 1, text);
        cr_assert(!reads(head) && reads(text + cut));
        cr_assert(app.ok && app.usage.used_bytes == used && app.usage.total_bytes == total);
        words[PPN_APP_PROBLEM_TEXT_MAX] = '\0';
        cr_assert_str_eq(app.problems[0].text, words);
    }
}

static bool is_told(int64_t after_s, uint64_t used_mib)
{
    now = ppn_after(now, ppn_seconds(after_s));
    report.heard.usage = (struct ppn_disk_usage){MIB(used_mib), MIB(10000)};
    return vm_report_judge(&report, now, true);
}

Test(report, a_disk_at_the_threshold_does_not_flap)
{
    cr_expect(is_told(30, 7990));
    cr_expect_not(is_told(30, 7999));
    cr_expect(is_told(VM_REPORT_DRIFT_S, 7999));
    cr_expect(is_told(30, 8000));
    cr_expect_not(is_told(VM_REPORT_DRIFT_S, 7950));
    cr_expect(is_told(30, 7890));
    cr_expect(vm_report_judge(&report, now, false) && report.shown.usage.total_bytes == 0);
    cr_expect(vm_report_judge(&report, now, true) && report.shown.usage.total_bytes > 0,
              "it returns at once when the guest runs again");
}

Test(report, a_guest_cannot_flood_the_pool_and_its_last_word_is_not_lost)
{
    enum { SECONDS = 1000 };
    struct ppn_random random;
    unsigned told = 0;
    ppn_random_init(&random, 2);
    for (int i = 0; i < SECONDS; i++) {
        (void)snprintf(report.heard.problems[0].code, PPN_APP_CODE_MAX, "%d", i);
        told += is_told(1, ppn_random_below(&random, 10000));
        cr_assert_not(ppn_due(vm_report_deadline(&report), now));
    }
    cr_expect_eq(told, SECONDS / VM_REPORT_PAUSE_S);
    cr_expect(vm_report_judge(&report, vm_report_deadline(&report), true));
    cr_expect_str_eq(report.shown.problems[0].code, "999");
}

/* The sizes are in MB. */
#define FS(name, type, path, bus, used, total)                                                     \
    "{\"name\":\"" name "\",\"type\":\"" type "\",\"mountpoint\":\"" path                          \
    "\",\"disk\":[{\"bus-type\":\"" bus "\"}],"                                                    \
    "\"used-bytes\":" #used "000000,\"total-bytes\":" #total "000000},"

static unsigned percent_by_agent(const char *entries)
{
    static struct vm_agent_reader agent;
    enum vm_agent_answer answer = VM_AGENT_NOTHING;
    char line[4096];
    (void)snprintf(line, sizeof(line), "{\"return\":[%s{\"name\":\"no sizes\"}]}\n", entries);
    for (const char *at = line; *at != '\0'; at++)
        answer = vm_agent_read(&agent, (uint8_t)*at, &(int64_t){0});
    cr_assert_eq(answer, VM_AGENT_USAGE);
    return ppn_disk_percent(agent.usage);
}

Test(report, of_an_agent_the_fullest_file_system_for_data_counts)
{
    // clang-format off
    cr_expect_eq(percent_by_agent(FS("vda2", "ext4", "/boot", "virtio", 990, 1000)
                                  FS("vda3", "ext4", "/", "virtio", 7000, 10000)
                                  FS("vda4", "xfs", "/home", "virtio", 9000, 90000)
                                  FS("vda5", "squashfs", "/usr", "virtio", 3000, 3000)
                                  FS("loop0", "ext4", "/mnt", "virtio", 3000, 3000)
                                  FS("vda1", "vfat", "/boot/efi", "virtio", 99, 100)), 70);
    cr_expect_eq(percent_by_agent(FS("a", "UDF", "D:\\\\", "sata", 6000, 6000)
                                  FS("b", "NTFS", "System Reserved", "sata", 9000, 9000)
                                  FS("c", "exFAT", "E:\\\\", "usb", 9000, 9000)
                                  FS("d", "NTFS", "C:\\\\", "sata", 32000, 64000)), 50);
    cr_expect_eq(percent_by_agent(FS("vda2", "ext4", "/", "virtio", 300, 1000)
                                  FS("vda1", "vfat", "/boot", "virtio", 99, 100)), 30);
    // clang-format on
    cr_expect_eq(percent_by_agent(FS("vda", "ext4", "/", "virtio", -1, 1000)), 0);
}
