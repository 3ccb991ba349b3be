// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "services/backup/restic/restic_repository.h"

Test(view, it_has_its_own_location_and_key)
{
    struct restic_location view, again;
    char destination[RESTIC_LOCATION_MAX + 1];

    cr_assert_eq(restic_location_parse("s3:nas/bucket//ppn/", "", &view, NULL), PPN_OK);
    cr_expect_not(restic_location_is_view(&view));
    cr_assert_eq(restic_location_make_view(&view, 1769868000999, NULL), PPN_OK);
    cr_expect_str_eq(view.text, "s3:https://nas/bucket/ppn@2026-01-31T14:00:00Z");

    cr_assert_eq(restic_location_parse(view.text, "", &again, NULL), PPN_OK);
    cr_expect_str_eq(again.text, view.text);
    cr_expect_str_eq(again.as_of, "2026-01-31T14:00:00Z");
    cr_expect_str_eq(again.path, "/bucket/ppn");

    restic_location_destination(&again, destination);
    cr_expect_str_eq(destination, "s3:https://nas/bucket/ppn");
    cr_assert_eq(restic_location_make_view(&again, 1000, NULL), PPN_OK);
    cr_expect_str_eq(again.text, "s3:https://nas/bucket/ppn@1970-01-01T00:00:01Z");
}

Test(view, only_a_bucket_and_a_real_time_make_one)
{
    static const char *const wrong[] = {
        "s3:nas/b@2026-02-31T14:00:00Z", "s3:nas/b@2026-1-31T14:00:00Z", "s3:nas/b@",
        "s3:nas/b@2026-01-31T14:00:00Zx", "s3:key@nas/b@2026-01-31T14:00:00Z"};
    struct restic_location location;

    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        cr_expect_eq(restic_location_parse(wrong[i], "", &location, NULL), PPN_ERROR_INVALID, "%s",
                     wrong[i]);

    cr_assert_eq(restic_location_parse("/b@2026-01-31T14:00:00Z", "n", &location, NULL), PPN_OK);
    cr_expect_not(restic_location_is_view(&location));
    cr_expect_eq(restic_location_make_view(&location, 1000, NULL), PPN_ERROR_UNSUPPORTED);

    cr_assert_eq(restic_location_parse("s3:nas/b", "", &location, NULL), PPN_OK);
    cr_expect_eq(restic_location_make_view(&location, INT64_MAX, NULL), PPN_ERROR_INVALID);
}
