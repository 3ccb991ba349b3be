// SPDX-License-Identifier: ISC
/* What users are told about a takeover. */
#include <criterion/criterion.h>
#include <string.h>

#include "services/failover/takeover_losses.h"
#include "services/failover/takeover_verdict.h"
#include "services/move/move_report.h"

static const struct ppn_vm_config copied = {
    .name = "a",
    .revision = 4,
    .demand.memory_bytes = 1 << 30,
    .publication_count = 1,
    .publications = {{.port = 8080, .vm_port = 80}},
};

/* Takes ownership of the offer. `expected` is JSON. */
static void loses(const struct ppn_vm_config *config, json_t *offer, const char *expected)
{
    json_t *lost = node_takeover_losses(&(struct ppn_vm_info){.config = *config}, offer);
    char *text = json_dumps(lost, JSON_COMPACT);
    cr_assert_str_eq(text, expected);
    free(text);
    json_decref(lost);
    json_decref(offer);
}

static json_t *offer(void)
{
    return json_pack("{so}", "settings", node_takeover_settings(&copied));
}

Test(takeover, the_plan_names_each_setting_that_the_copy_lacks)
{
    struct ppn_vm_config listed = copied;
    loses(&listed, offer(), "[]");
    listed.revision++;
    listed.publications[0] = (struct ppn_publication){.domain = "shop.test"};
    listed.demand.private_only = true;
    memcpy(listed.group, "secret", sizeof("secret"));
    loses(&listed, offer(),
          "[\"the closing of TCP port 8080 to 80; it is open again\","
          "\"the publishing of domain shop.test\","
          "\"the change of group to secret; it is default again\","
          "\"the change of private to yes; it is no again\"]");
    listed.revision = 3;
    loses(&listed, offer(), "[]");
}

Test(takeover, a_move_that_it_ended_does_not_say_that_the_vm_stays)
{
    const struct move_source_record record = {.step = MOVE_STEP_UNDO,
                                              .failure = {PPN_ERROR_CANCELLED, "called off"}};
    struct ppn_failure failure = node_move_failure(&record, "v", "n3", "n3");
    cr_assert_str_eq(failure.text, "v stays on n3: called off");
    failure = node_move_failure(&record, "v", "n3", "n1");
    cr_assert_not_null(strstr(failure.text, "n1 took it over"));
    failure = node_move_failure(&record, "v", "n3", NULL);
    cr_assert_null(strstr(failure.text, "n3"));
}

Test(takeover, a_log_that_can_miss_commits_is_never_called_in_step)
{
    struct node_takeover_verdict verdict = {.lease = LEASE_IN_SYNC, .sync = true};
    json_auto_t *json = node_takeover_verdict_add(json_object(), &verdict);
    cr_assert(json_is_true(json_object_get(json, "in_step")));
    verdict.misses_commits = true;
    cr_assert(json_is_false(json_object_get(node_takeover_verdict_add(json, &verdict), "in_step")));
    cr_assert_str_eq(json_string_value(json_object_get(json, "verdict")), "encrypted-windows");
}
