// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "cli/common/cli.h"
#include "cli/vm/cli_ssh.h"
#include "run_ppn.h"

/* Tests the help, command suggestions, completion, and the syntax that users know from other
 * tools. */
TestSuite(habits, .init = start_daemon, .fini = stop_daemon, .timeout = 60);

Test(habits, help_shows_the_everyday_commands_and_with_all_the_rest)
{
    size_t count = 0;
    cr_assert_eq(PPN("--help"), CLI_OK);
    for (const char *at = out_text; (at = strstr(at, "\n  ")) != NULL; at++)
        count += at[3] != ' ';
    cr_expect(count >= 20 && count <= 28, "%zu commands", count);
    cr_expect(strstr(out_text, "\n  backup ") != NULL && strstr(out_text, "--help --all") != NULL);
    cr_assert_eq(PPN("help", "--all"), CLI_OK);
    cr_expect_not_null(strstr(out_text, "\n  seal "));
    cr_assert_eq(PPN("--help", "--all"), CLI_OK);
    for (size_t at = 0; cli_command_at(at) != NULL; at++) {
        const struct cli_command *command = cli_command_at(at);
        char line[64];
        (void)snprintf(line, sizeof(line), "\n  %s ", command->name);
        cr_expect_not_null(strstr(out_text, line), "%s", command->name);
    }
}

Test(habits, every_command_shows_an_example_whose_options_exist)
{
    for (size_t at = 0; cli_command_at(at) != NULL; at++) {
        const struct cli_command *command = cli_command_at(at);
        char text[512], *lines, *rest;
        cr_assert(command->examples != NULL && command->examples[0] != '\0', "%s", command->name);
        (void)snprintf(text, sizeof(text), "%s", command->examples);
        for (char *line = strtok_r(text, "\n", &lines); line; line = strtok_r(NULL, "\n", &lines)) {
            const char *words[16] = {0};
            size_t count = 0;
            cr_expect_eq(PPN("help", command->name), CLI_OK);
            cr_expect_not_null(strstr(out_text, line), "%s", line);
            cr_assert_str_eq(strtok_r(line, " ", &rest), "ppn");
            while ((words[count] = strtok_r(NULL, " ", &rest)) != NULL &&
                   strstr(words[count], "$(") == NULL)
                count++;
            if (words[count] != NULL) /* the shell puts a public key there */
                words[count++] = "3b6a27bcceb6a42d62a3a8d02a6f0d73653215771de243a63ac048a18b59da29";
            cr_expect_str_eq(words[0], command->name);
            words[count] = "--help"; /* ends the command once it has parsed the preceding options */
            cr_expect_neq(ppn("/nonexistent", words), CLI_USAGE, "%s", err_text);
        }
    }
}

Test(habits, an_unknown_command_names_what_may_be_meant)
{
    static const char *const cases[][2] = {
        {"list", "\"ppn ls\"?"},          {"info", "\"ppn show VM\"?"},
        {"images", "\"ppn image ls\"?"},  {"delete", "\"ppn rm VM\"?"},
        {"launch", "\"ppn run IMAGE\"?"}, {"STOP", "\"ppn stop\"?"},
        {"strat", "\"ppn start\"?"},      {"docter", "\"ppn doctor\"?"},
        {"unpub", "\"ppn unpublish\"?"},  {"sta", "\"ppn start\" or \"ppn status\""}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        cr_expect_eq(PPN(cases[i][0]), CLI_USAGE);
        cr_expect_not_null(strstr(err_text, cases[i][1]), "%s", err_text);
    }
    cr_expect_eq(PPN("\033[2Jnothing-like-any-command-and-much-longer"), CLI_USAGE);
    cr_expect(strstr(err_text, "Did you") == NULL && strchr(err_text, '\033') == NULL);
    cr_expect_eq(PPN("rm", "-f", "web"), CLI_USAGE);
    cr_expect(strstr(err_text, "--yes to skip") != NULL && out_text[0] == '\0', "%s", err_text);
}

Test(habits, the_words_of_other_hypervisors_lead_to_the_command)
{
    static const char *const cases[][2] = {{"migrate", "\"ppn move "},
                                           {"Migration", "\"ppn move "},
                                           {"replica", "\"ppn protect VM\" or \"ppn copies\"?"},
                                           {"replicate", "\"ppn protect "},
                                           {"failover", "\"ppn takeover "},
                                           {"ha", "--restart-elsewhere"},
                                           {"rollback", "\"ppn revert "},
                                           {"evacuate", "\"ppn drain "},
                                           {"vm", "mean \"ppn ls\" or \"ppn run IMAGE\"?"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        cr_expect_eq(PPN(cases[i][0], "web"), CLI_USAGE);
        cr_expect_not_null(strstr(err_text, cases[i][1]), "%s", err_text);
    }
}

Test(habits, a_refusal_right_after_a_restart_is_waited_out)
{
    cr_expect_eq(PPN("stop", "encrypted"), CLI_OK, "%s", err_text);
    cr_expect_str_empty(err_text);
}

Test(habits, a_lost_answer_is_not_taken_for_a_refusal)
{
    cr_expect_eq(PPN("stop", "cut"), CLI_FAILED);
    cr_expect_not_null(strstr(err_text, "may still have succeeded"), "%s", err_text);
    cr_expect_eq(PPN("stop", "none"), CLI_NOT_FOUND);
    cr_expect_null(strstr(err_text, "may still have succeeded"), "%s", err_text);
}

Test(habits, wrong_logins_are_refused_before_ssh_runs)
{
    cr_expect_eq(PPN("ssh", "-t"), CLI_USAGE);
    cr_expect_eq(PPN("ssh", "-L", "web"), CLI_USAGE, "web is the value");
    cr_expect_eq(PPN("ssh", "ppn@"), CLI_USAGE);
    cr_expect_eq(PPN("ssh", "--", "-oProxyCommand=x@web"), CLI_USAGE);
    cr_expect_eq(PPN("ssh", "web.n2.ppn"), CLI_NOT_FOUND, "it is on n1");
    cr_expect_eq(PPN("shell", "web", "ls"), CLI_USAGE);
    cr_expect_eq(PPN("exec", "web", "--"), CLI_USAGE);
    cr_expect_eq(PPN("exec", "web", "-t", "ls"), CLI_USAGE);
    cr_expect_eq(PPN("cp", "web:a", "db.ppn:b"), CLI_USAGE);
}

Test(habits, a_destination_names_its_vm_in_every_usual_form)
{
    static const char *const cases[][2] = {
        {"web", "web"},       {"me@Web.PPN.", "web"},       {"a@b@web.ppn", "web"},
        {"web.N1", "web.n1"}, {"me@web.n1.ppn.", "web.n1"}, {"@web", NULL},
        {".ppn", NULL},       {"web..ppn", NULL},           {"a/b", NULL},
        {"web.n1.org", NULL}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char vm[CLI_SSH_VM_MAX];
        bool named = cli_ssh_vm_name(cases[i][0], strlen(cases[i][0]), vm);
        cr_expect(cases[i][1] != NULL ? named && strcmp(vm, cases[i][1]) == 0 : !named, "%s",
                  cases[i][0]);
    }
}

Test(habits, run_accepts_only_one_firmware)
{
    cr_expect_eq(PPN("run", "tiny", "--uefi", "--bios"), CLI_USAGE);
}

Test(habits, run_does_not_repeat_the_password_in_a_url)
{
    cr_expect_eq(PPN("run", "https://me:secret@127.0.0.1/a.qcow2"), CLI_USAGE);
    cr_expect(strstr(err_text, "ppn image add URL") != NULL && strstr(err_text, "secret") == NULL,
              "%s", err_text);
}

Test(habits, ssh_config_takes_no_text_that_ssh_would_interpret)
{
    static const char *const folders[] = {"/a'b", "/a\"b", "/a%h", "/a\nProxyCommand x",
                                          "/a*",  "/${A}"};
    for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
        cr_expect_eq(PPN("ssh-config", "--folder", folders[i]), CLI_FAILED, "%s", folders[i]);
        cr_expect(out_text[0] == '\0' && strstr(err_text, "misread") != NULL, "%s", err_text);
    }
    cr_expect_eq(PPN("ssh-config", "--folder", "relative"), CLI_USAGE);
    cr_expect_eq(PPN("ssh-config", "--folder", test_daemon.directory, "--prepare", "../x.ppn"),
                 CLI_USAGE);
    cr_expect_eq(PPN("ssh-config", "--folder", test_daemon.directory, "--prepare", "n1.ppn"),
                 CLI_NOT_FOUND);
    cr_expect_str_eq(err_text, "", "a login to a machine is not disturbed");
}

#define COMPLETES(expected, ...)                                                                   \
    cr_expect(PPN("complete", "--line", __VA_ARGS__) == CLI_OK && strcmp(out_text, expected) == 0, \
              "%s", out_text)

Test(habits, completion_knows_what_is_valid_at_each_position)
{
    COMPLETES("restart\n", "resta");
    COMPLETES("stop\n", "--node", "attic", "sto");
    COMPLETES("web\n", "stop", "db", "");
    COMPLETES("web\n", "logs", "-n", "5", "");
    COMPLETES("web\n", "logs", "-f", "");
    COMPLETES("ppn@web\n", "ssh", "-L", "1:a:2", "ppn@w");
    COMPLETES("", "ssh", "web", "");
    COMPLETES("web:\n:files\n", "cp", "w");
    COMPLETES("n1\nn2\n", "why", "");
    COMPLETES("n1\nn2\n", "log", "audit", "");
    COMPLETES("n9\n", "admit", "");
    COMPLETES("--node=n2\n", "run", "a", "--node=n2");
    COMPLETES("--memory\n", "run", "--mem");
    COMPLETES("owner\n", "device", "add", "phone", "--may", "ow");
    COMPLETES("", "run", "-m", "");
    COMPLETES("kvm\nkvm+sandbox\nsealed\n", "run", "--isolation", "");
    COMPLETES("n1\nn2\n", "run", "--replica-on", "");
    COMPLETES("n1\nn2\n", "run", "--replica-on", "");
    COMPLETES("revoke\n", "admin", "--may", "re");
    COMPLETES("web\n", "backup", "--on", "");
    COMPLETES("", "unlock", "--pap");  /* --paper is hidden */
    COMPLETES("", "invite", "--rene"); /* --renew is only mentioned in its help text */
    COMPLETES("", "--socket", "/nonexistent", "stop", "");
    cr_expect_str_eq(err_text, "");
    cr_expect_eq(PPN("complete", "stop"), CLI_OK);
    cr_expect_str_eq(out_text, "--wait\n--grace\n--json\n--socket\n--help\n");
}
