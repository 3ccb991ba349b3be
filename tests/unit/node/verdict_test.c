// SPDX-License-Identifier: ISC
/* What a takeover says about shared folders. */

#include <criterion/criterion.h>

#include "lib/base/json.h"
#include "services/failover/takeover_verdict.h"

Test(verdict, a_file_server_is_in_step_only_if_it_flushes)
{
    struct node_takeover_verdict verdict = {
        .lease = LEASE_IN_SYNC, .sync = true, .serves_files = true};
    json_auto_t *flushed = node_takeover_verdict_add(json_object(), &verdict);
    cr_expect(json_is_true(json_object_get(flushed, "in_step")));
    cr_expect_not_null(strstr(ppn_json_text(flushed, "note"), ".tmp file"));

    verdict.misses_files = true;
    json_auto_t *unflushed = node_takeover_verdict_add(json_object(), &verdict);
    cr_expect(json_is_false(json_object_get(unflushed, "in_step")));
    cr_expect_str_eq(ppn_json_text(unflushed, "verdict"), "unflushed");
}
