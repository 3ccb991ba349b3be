// SPDX-License-Identifier: ISC
/* The lines have the forms that restic 0.14 and 0.18 print. */

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/random.h"
#include "lib/input/text.h"
#include "services/backup/restic/restic_error.h"

#define S3    "s3:https://nas/quota"
#define SFTP  "sftp:a@nas:b"
#define AGAIN " returned error, retrying after 552.3ms: "
#define NO_START                                                                                   \
    "Fatal: unable to open repository at sftp:server:b: unable to start the sftp session, "
#define NO_CONFIG(why)                                                                             \
    "Fatal: unable to open config file: Stat: " why                                                \
    "\nIs there a repository at the following location?\n" S3 "\n"

static struct restic_repository repo = {.password = "hunter2"};

static const struct {
    const char *location, *errors, *ssh;
    enum ppn_error error;
    const char *text;
} cases[] = {
    {S3, "Save(<data/01>)" AGAIN "client.PutObject: Cannot upload files, storage cap exceeded.\n",
     "", PPN_ERROR_NO_SPACE,
     "has reached a limit: Cannot upload files, storage cap exceeded. Raise"},
    {S3,
     "Load(<data/01>, 2, 0) failed: Download cap exceeded.\nFatal: id 4 not found in repository\n",
     "", PPN_ERROR_REFUSED, "has reached a limit: Download cap exceeded. Raise"},
    {S3, "Load(<data/01>, 2, 0) failed: Pay your bill\nFatal: id 4 not found in repository\n", "",
     PPN_ERROR_IO, ": Pay your bill"},
    {S3, "Load(<data/01>, 2, 0)" AGAIN "unexpected EOF\n", "", PPN_ERROR_IO, ": unexpected EOF"},
    {"n:/b", "Load(<data/01>, 2, 0)" AGAIN "unexpected EOF\n", "", PPN_ERROR_CORRUPT, "is damaged"},
    {"n:/b", "cannot dump file: decrypting blob 3d failed: nonce is invalid\n", "",
     PPN_ERROR_CORRUPT, "is damaged"},
    {S3, "Load(<data/01>, 2, 0) failed: The specified key does not exist.\n", "", PPN_ERROR_CORRUPT,
     "is damaged: The specified key does not exist"},
    {S3, NO_CONFIG("The specified key does not exist."), "", PPN_ERROR_NOT_FOUND, "no repository"},
    {S3, "Fatal: Unmarshal: invalid character 'j'\n", "", PPN_ERROR_CORRUPT, "with --as-of TIME"},
    {"n:/b", "Fatal: Unmarshal: invalid character 'j'\n", "", PPN_ERROR_CORRUPT, "is damaged"},
    {S3, "Stat(<config/>)" AGAIN "Stat: The specified bucket does not exist\n", "",
     PPN_ERROR_NOT_FOUND, "has no repository: The specified bucket"},
    {S3, NO_CONFIG("400 Bad Request"), "", PPN_ERROR_UNREACHABLE, "opened: 400 Bad Request"},
    {S3, NO_CONFIG("Get \"https://nas/?location=\": x509: certificate has expired"), "",
     PPN_ERROR_UNREACHABLE, "invalid certificate: x509: certificate has expired"},
    {S3, NO_CONFIG("Access Denied for hunter2"), "", PPN_ERROR_UNAUTHORIZED, "Denied for *"},
    {"smb://nas/b", "rclone: permission denied\n", "", PPN_ERROR_REFUSED, "Check the user's name"},
    {"smb://nas/a%20b", "share name cannot be found\n", "", PPN_ERROR_UNREACHABLE, "space for %20"},
    {S3, "Fatal: write /proc/self/fd/3/tmp/pack: no space left on device\n", "", PPN_ERROR_NO_SPACE,
     "the disk of here is too full"},
    {SFTP, "Save(<lock/01>)" AGAIN "OpenFile: sftp: \"Failure\" (SSH_FX_FAILURE)\n", "",
     PPN_ERROR_REFUSED, "refuses to write"},
    {SFTP, "Fatal: sftp: no space left on device\n", "", PPN_ERROR_NO_SPACE, "is full"},
    {SFTP, NO_START "error: EOF\n", "subsystem request failed on channel 0\r\n",
     PPN_ERROR_UNREACHABLE, "does not offer SFTP: subsystem request failed"},
    {SFTP, NO_START "error: EOF\n", "Connection closed by 10.0.0.9 port 22\r\n",
     PPN_ERROR_UNREACHABLE, "from here: Connection closed by 10.0.0.9"},
    {SFTP, NO_START "error: EOF\n", "Connection reset by 10.0.0.9 port 22\r\n",
     PPN_ERROR_UNREACHABLE, "port 22. If logins have just failed, wait a minute"},
    {SFTP, "subprocess ssh: sh: sftp-server: not found\n" NO_START "error: EOF\n", "",
     PPN_ERROR_UNREACHABLE, ": sh: sftp-server: not found"},
    {SFTP, "subprocess ssh: Mind your quota\nFatal: wrong password or no key found\n", "",
     PPN_ERROR_UNAUTHORIZED, "wrong password for " SFTP},
    {SFTP, NO_START "error: EOF\n", "a@nas: Permission denied (publickey).\r\n",
     PPN_ERROR_UNAUTHORIZED, "Permission denied (publickey)"}};

Test(trouble, has_the_cause_and_blames_nothing_else)
{
    char words[RESTIC_WORDS_MAX + 1];
    struct ppn_failure failure;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct restic_output said = {&repo, "here", cases[i].errors, cases[i].ssh, ""};
        cr_assert_eq(restic_location_parse(cases[i].location, "", &repo.location, NULL), PPN_OK);
        cr_expect_eq(restic_error_explain(&said, words, &failure), cases[i].error, "%zu: %s", i,
                     failure.text);
        cr_expect_not_null(strstr(failure.text, cases[i].text), "%zu: %s", i, failure.text);
    }
}

Test(trouble, a_long_destination_leaves_space_for_cause_and_step)
{
    char words[RESTIC_WORDS_MAX + 1];
    struct ppn_failure failure;
    memset(repo.location.text, 'p', RESTIC_LOCATION_MAX);
    (void)restic_error_explain(&(struct restic_output){&repo, "here", cases[0].errors, "", ""},
                               words, &failure);
    cr_assert_not_null(strstr(failure.text, "cap exceeded. Raise it, or keep fewer backups"));
}

Test(trouble, an_account_that_ends_at_once_is_quoted_too)
{
    struct restic_output said = {&repo, "here", NO_START "error: read |0: file already closed\n",
                                 "", "This account is closed.\n"};
    char words[RESTIC_WORDS_MAX + 1];
    struct ppn_failure failure;
    cr_assert(restic_error_wants_login(said.errors, ""));
    cr_assert_not(restic_error_wants_login(said.errors, "Connection refused"));
    (void)restic_error_explain(&said, words, &failure);
    cr_assert_not_null(strstr(failure.text, "not with SFTP: This account is closed"));
}

static bool is_final(const char *line, bool patient)
{
    return restic_error_is_final(&repo, input_string(line), patient);
}

Test(trouble, a_refusal_is_final_and_a_bad_line_is_not)
{
    static const char reset[] =
        "Save(<data/01>) returned error, retrying after 4.5s: read tcp: reset";
    cr_assert(is_final("Stat(<config/>)" AGAIN "Stat: The request signature we calculated", true));
    cr_assert(is_final("Stat(<config/>)" AGAIN "Stat: The specified bucket does not exist", true));
    cr_assert(is_final(reset, false));
    cr_assert_not(is_final(reset, true));
    cr_assert_not(is_final("Save(<data/01>)" AGAIN "read tcp: reset", false));
    cr_assert_not(
        is_final("Load(<lock/01>, 0, 0)" AGAIN "The specified key does not exist.", false));
    cr_assert_not(is_final("Load(<index/01>, 0, 0)" AGAIN "invalid data returned", true));
}

Test(trouble, each_providers_denial_is_final_and_a_denied_deletion_is_told_apart)
{
    static const char *const denials[] = {
        "Access Denied.", "not entitled",
        "User: arn:aws:iam::111122223333:user/ppn is not authorized to perform: s3:PutObject on "
        "resource: \"arn:aws:s3:::quota/data/01\" because no identity-based policy allows it"};
    static const char *const requests[] = {"Save(<data/01>)", "Remove(<lock/01>)",
                                           "Remove(<data/01>)", "Remove(<index/01>)",
                                           "Remove(<snapshot/01>)"};
    char line[512], words[RESTIC_WORDS_MAX + 1];
    struct ppn_failure failure;

    cr_assert_eq(restic_location_parse(S3, "", &repo.location, NULL), PPN_OK);
    for (size_t d = 0; d < sizeof(denials) / sizeof(denials[0]); d++) {
        for (size_t r = 0; r < sizeof(requests) / sizeof(requests[0]); r++) {
            struct restic_output said = {&repo, "here", line, "", ""};
            (void)snprintf(line, sizeof(line), "%s" AGAIN "%s", requests[r], denials[d]);
            cr_expect(is_final(line, true), "%s", line);
            cr_expect_eq(restic_error_explain(&said, words, &failure),
                         r < 2 ? PPN_ERROR_UNAUTHORIZED : PPN_ERROR_READ_ONLY, "%s", line);
        }
    }
}

Test(trouble, any_words_become_one_printable_line_without_the_password)
{
    static const char *const pieces[] = {
        "Fatal: ", "ssh: ", "no space left", "packet too long", "hunter2", "hunter", "2",
        "\r\n",    ": ",    "\033[2J",       "(<data/",         "\xff",    AGAIN};
    struct ppn_random chance;
    ppn_random_init(&chance, 1);
    for (int round = 0; round < 1000; round++) {
        char texts[3][1024], words[RESTIC_WORDS_MAX + 1];
        struct ppn_failure failure;
        for (size_t i = 0; i < 3; i++) {
            char *end = stpcpy(texts[i], "");
            for (uint64_t left = ppn_random_below(&chance, 20); left > 0; left--)
                end = stpcpy(end,
                             pieces[ppn_random_below(&chance, sizeof(pieces) / sizeof(pieces[0]))]);
        }
        struct restic_output said = {&repo, "n1", texts[0], texts[1], texts[2]};
        cr_assert_neq(restic_error_explain(&said, words, &failure), PPN_OK);
        cr_assert(strstr(failure.text, "hunter2") == NULL &&
                      strpbrk(failure.text, "\r\n\033\xff") == NULL,
                  "%s", failure.text);
    }
}

#define NO_RCLONE                                                                                  \
    "Fatal: unable to open repository at rclone::smb:b: error talking HTTP to rclone: context "    \
    "canceled\n"

Test(trouble, restic_runs_again_only_if_the_message_of_rclone_was_lost)
{
    struct restic_output said = {&repo, "here", NO_RCLONE, "", ""};
    char words[RESTIC_WORDS_MAX + 1];
    struct ppn_failure failure;

    cr_assert_eq(restic_error_explain(&said, words, &failure), PPN_ERROR_IO);
    cr_assert(restic_error_lost_cause(words));

    said.errors = "rclone: The attempted logon is invalid.\n" NO_RCLONE;
    cr_assert_eq(restic_error_explain(&said, words, &failure), PPN_ERROR_UNAUTHORIZED);
    cr_assert_not(restic_error_lost_cause(words));
}
