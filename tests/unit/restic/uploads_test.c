// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <time.h>

#include "lib/base/random.h"
#include "lib/input/text.h"
#include "services/backup/restic/restic_uploads.h"

#define ID "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

Test(uploads, any_time_is_read_back_and_no_shortened_line_is_accepted)
{
    struct ppn_random random;
    ppn_random_init(&random, 1);

    for (int round = 0; round < 200; round++) {
        time_t seconds = 1 + (time_t)ppn_random_below(&random, UINT32_MAX);
        char line[128], id[RESTIC_ID_TEXT];
        struct tm parts;
        int64_t unix_ms;
        size_t size =
            strftime(line, sizeof(line), "%Y-%m-%d %H:%M:%S;" ID, gmtime_r(&seconds, &parts));

        cr_assert(restic_upload_parse(ppn_slice(line, size), id, &unix_ms));
        cr_assert_eq(unix_ms, (int64_t)seconds * 1000);
        cr_assert_str_eq(id, ID);
        cr_assert_not(
            restic_upload_parse(ppn_slice(line, ppn_random_below(&random, size)), id, &unix_ms));
    }
}

static enum ppn_error explain(const char *errors)
{
    static const struct restic_repository repo = {.location = {.kind = RESTIC_S3}};
    char words[RESTIC_WORDS_MAX + 1];
    struct ppn_failure failure;

    return restic_error_explain(&(struct restic_output){&repo, "n1", errors, "", ""}, words,
                                &failure);
}

Test(uploads, a_refused_deletion_differs_from_a_refused_key)
{
    cr_assert_eq(explain("Remove(<snapshot/0123456789>) returned error, retrying after 552ms: "
                         "client.RemoveObject: Access Denied."),
                 PPN_ERROR_READ_ONLY);
    cr_assert_eq(explain("Remove(<index/0123456789>) failed: client.RemoveObject: Access Denied."),
                 PPN_ERROR_READ_ONLY);
    cr_assert_eq(explain("Remove(<lock/0123456789>) failed: client.RemoveObject: Access Denied."),
                 PPN_ERROR_UNAUTHORIZED);
    cr_assert_eq(explain("Save(<snapshot/0123456789>) failed: client.PutObject: Access Denied."),
                 PPN_ERROR_UNAUTHORIZED);
}
