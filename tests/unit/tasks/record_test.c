// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "node/tasks/task_record.h"

/* Version 1, as it is on the disks of users. */
static const char stored[] =
    "{\"id\":\"01900000-0000-7000-8000-000000000001\",\"kind\":\"restart\",\"subject\":\"web\","
    "\"asked_by_id\":\"abababababababababababababababababababababababababababababababab\","
    "\"created_unix_ms\":1,\"updated_unix_ms\":2,\"state\":\"failed\",\"step\":\"stop\","
    "\"text\":\"Waiting\",\"notes\":[\"a note\"],"
    "\"vm_id\":\"01900000-0000-7000-8000-000000000002\","
    "\"error\":{\"code\":\"no_space\",\"message\":\"full\"},\"version\":1,\"kind_version\":3,"
    "\"sequence\":7,\"no_return\":true,\"data\":{\"a\":[1]}}";

Test(record, version_1_is_read_and_written_the_same)
{
    struct task_record record;
    cr_assert_eq(task_record_decode(ppn_slice(stored, strlen(stored)), &record), PPN_OK);
    cr_expect_eq(record.state, TASK_FAILED);
    cr_expect_eq(record.failure.code, PPN_ERROR_NO_SPACE);
    cr_expect_eq(record.kind_version, 3);
    cr_expect(record.no_return);
    char *text = task_record_encode(&record);
    cr_expect_str_eq(text, stored);
    free(text);
    task_record_free(&record);
}

Test(record, a_changed_byte_is_refused_or_gives_a_record_that_can_be_written)
{
    unsigned refused = 0, read = 0;
    for (size_t at = 0; at < sizeof(stored) - 1; at++) {
        for (const char *byte = "0-9x\"{\xff"; *byte != '\0'; byte++) {
            char changed[sizeof(stored)];
            struct task_record record;
            memcpy(changed, stored, sizeof(stored));
            changed[at] = *byte;
            if (task_record_decode(ppn_slice(changed, sizeof(stored) - 1), &record) != PPN_OK) {
                refused++;
                continue;
            }
            char *text = task_record_encode(&record);
            read += text != NULL;
            cr_assert_not_null(text, "%s", changed);
            free(text);
            task_record_free(&record);
        }
    }
    cr_expect(refused > 0 && read > 0);
}

Test(record, text_stays_text_and_broken_bytes_do_not_spoil_it)
{
    char text[16];
    task_text_copy(text, sizeof(text), "B\xc3\xbcro \xff!");
    cr_expect_str_eq(text, "B\xc3\xbcro ?!");
    task_text_copy(text, 3, "B\xc3\xbcro");
    cr_expect_str_eq(text, "B?");
}
