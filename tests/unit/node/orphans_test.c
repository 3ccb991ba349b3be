// SPDX-License-Identifier: ISC
/* Tests what a node concludes from its members' answers and silences when a machine is lost. The
 * members, the clock and the check of signatures are fakes. failover/unlisted uses real ones. */
#include <criterion/criterion.h>
#include <string.h>

#include "lib/base/json.h"
#include "node/api/survey.h"
#include "node/pool/pool.h"
#include "placement/failover.h"
#include "pool/admission/admission.h"
#include "services/failover/orphan_survey.h"
#include "services/failover/takeover_dispatch.h"
#include "services/failover/takeover_order.h"
#include "services/failover/takeover_turns.h"

#define REPLACES(type, name, ...)                                                                  \
    type __wrap_##name(__VA_ARGS__);                                                               \
    type __wrap_##name(__VA_ARGS__)

enum machine { SELF, OWN, RENTED, LOST, MACHINES };

static const char *const names[MACHINES] = {"self", "own", "rented", "lost"};
static struct node_pool pool = {.phase = NODE_MEMBER};
static const struct node_flows flows = {.pool = &pool};
static struct node_orphan_survey survey;
static struct node_survey_config asked;
static bool silent[MACHINES] = {[LOST] = true};
static bool lost_is_listed, signature_is_valid = true;
static ppn_feature_set features = PPN_FEATURES_ALL;
static struct ppn_instant now;
static uint32_t orders;

static struct ppn_node_id id_of(enum machine machine)
{
    return (struct ppn_node_id){{(uint8_t)machine, 1}};
}

REPLACES(struct ppn_instant, os_now, void)
{
    return now;
}

REPLACES(bool, node_member_next, const void *members, uint32_t *cursor, struct node_member *member)
{
    (void)members;
    if (*cursor == MACHINES)
        return false;

    *member = (struct node_member){.id = id_of(*cursor), .name = names[*cursor]};
    (*cursor)++;
    return true;
}

REPLACES(bool, node_member_now, const void *members, const struct ppn_node_id *id,
         struct node_member *member)
{
    return __wrap_node_member_next(members, &(uint32_t){id->bytes[0]}, member);
}

REPLACES(bool, node_member_was, const void *members, const struct ppn_node_id *member,
         const struct ppn_node_id *other)
{
    (void)members;
    return ppn_node_id_equal(member, other);
}

REPLACES(bool, node_member_may_hear, const void *members, const struct ppn_node_id *id)
{
    (void)members;
    return !silent[id->bytes[0]];
}

REPLACES(bool, node_member_alive, const void *members, const struct ppn_node_id *id)
{
    return __wrap_node_member_may_hear(members, id);
}

REPLACES(enum ppn_error, node_gossip_member, const void *members, const struct ppn_node_id *id,
         struct gossip_member *seen)
{
    (void)members;
    *seen = (struct gossip_member){.state = silent[id->bytes[0]] ? GOSSIP_DEAD : GOSSIP_ALIVE};
    return PPN_OK;
}

REPLACES(bool, node_profile_by_id, const void *members, const void *id, struct ppn_profile *profile)
{
    (void)members;
    (void)id;
    *profile = (struct ppn_profile){.features = features};
    return true;
}

REPLACES(bool, node_shared_trusted, const void *members, const struct ppn_node_id *id)
{
    (void)members;
    return id->bytes[0] != RENTED;
}

REPLACES(bool, node_directory_lacks, void)
{
    return lost_is_listed;
}

REPLACES(enum ppn_error, node_takeover_validate, void)
{
    return signature_is_valid ? PPN_OK : PPN_ERROR_UNAUTHORIZED;
}

REPLACES(struct node_survey *, node_survey_begin, const struct node_survey_config *config)
{
    asked = *config;
    return (struct node_survey *)&asked;
}

REPLACES(enum ppn_error, node_takeover_sign, const void *context, const void *dead,
         const json_t *row, void *order, struct ppn_failure *failure)
{
    (void)context, (void)dead, (void)row, (void)order;
    orders++;
    return ppn_fail(failure, PPN_ERROR_REFUSED, "not sent");
}

/* clang-format off */
REPLACES(bool, node_member_operates, void) { return true; }
REPLACES(bool, node_member_load, void) { return false; }
REPLACES(bool, node_replicas_next, void) { return false; }
REPLACES(bool, node_replicas_find, void) { return false; }
REPLACES(const void *, node_owner_of, void) { return NULL; }
REPLACES(enum ppn_error, node_vm_by_id, void) { return PPN_ERROR_NOT_FOUND; }
REPLACES(void, node_tell_alarms, void) {}
REPLACES(void, node_task_pause, void) {}
REPLACES(void, node_task_after, void) {}
/* clang-format on */

/* The last timer that was initialized fires only in pass(). */
static struct {
    os_fn *fn;
    void *context;
} timer;

REPLACES(void, os_timer_init, struct os_timer *unused, void *loop, os_fn *fn, void *context)
{
    (void)unused, (void)loop;
    timer.fn = fn;
    timer.context = context;
}

/* clang-format off */
REPLACES(void, os_timer_after, void) {}
REPLACES(void, os_timer_stop, void) {}
/* clang-format on */

static void pass(int64_t seconds)
{
    now = ppn_after(now, ppn_seconds(seconds));
    timer.fn(timer.context);
}

static void open_survey(void)
{
    pool.identity.id = id_of(SELF);
    node_orphan_survey_open(&survey, &flows);
    pass(0);
}

static void close_survey(void)
{
    survey.survey = NULL;
    node_orphan_survey_close(&survey);
}

TestSuite(orphans, .init = open_survey, .fini = close_survey);

static void count(void *context, const struct node_unlisted_vm *vm)
{
    (void)vm;
    ++*(uint32_t *)context;
}

/* Ends the survey with this answer, which it frees, and begins the next one if there is a reason.
 * Returns the number of orphans. */
static uint32_t hear(enum machine machine, json_t *answer)
{
    struct ppn_node_id member = id_of(machine), lost = id_of(LOST);
    uint32_t orphans = 0;

    (void)asked.answered(asked.context, &member, answer);
    (void)asked.answered(asked.context, &lost, NULL);
    asked.done(asked.context);
    json_decref(answer);
    pass(60);
    node_orphan_survey_each(&survey, count, &orphans);
    return orphans;
}

static json_t *list_of(enum machine source, enum machine signer)
{
    struct ppn_vm_info info = {.config.name = "books", .ownership.assignment.owner = id_of(signer)};
    struct ppn_node_id from = id_of(source), owner = id_of(LOST);

    info.id = ppn_request_id_make(1, (uint8_t[10]){1});
    json_t *row = node_takeover_offer_json(&info, &from);
    (void)json_object_set_new(row, "owner", ppn_json_hex(owner.bytes, PPN_ID_SIZE));
    return json_pack("{s[o]}", "vms", row);
}

Test(orphans, a_rented_machine_must_show_the_signature_of_another)
{
    cr_assert_eq(hear(RENTED, list_of(LOST, OWN)), 1);
    cr_assert_eq(hear(RENTED, list_of(LOST, RENTED)), 0);
    cr_assert_eq(hear(RENTED, list_of(OWN, OWN)), 0);

    signature_is_valid = false;
    cr_assert_eq(hear(RENTED, list_of(LOST, OWN)), 0);
    cr_assert_eq(hear(OWN, list_of(LOST, OWN)), 1);
}

Test(orphans, only_a_list_ends_the_doubt)
{
    cr_assert_not_null(node_orphan_survey_doubt(&survey));
    (void)hear(OWN, NULL);
    cr_assert_not_null(node_orphan_survey_doubt(&survey));
    (void)hear(OWN, json_pack("{s{}}", "error"));
    cr_assert_not_null(node_orphan_survey_doubt(&survey));
    (void)hear(OWN, json_pack("{s[]}", "vms"));
    cr_assert_null(node_orphan_survey_doubt(&survey));
}

Test(orphans, an_older_member_matters_only_while_a_lost_machine_is_unlisted)
{
    features &= ~PPN_FEATURE_FAILOVER_REPORTS;
    asked.done(asked.context);
    cr_assert_not_null(node_orphan_survey_doubt(&survey));
    lost_is_listed = true;
    cr_assert_null(node_orphan_survey_doubt(&survey));
}

static void on_dispatched(void *context)
{
    *(bool *)context = true;
}

static json_t *row_for(enum machine target)
{
    return json_pack("{ss so}", "node", names[target], "node_id",
                     ppn_json_hex(id_of(target).bytes, PPN_ID_SIZE));
}

Test(dispatch, each_target_is_awaited_from_when_it_fell_silent)
{
    json_auto_t *rows = json_pack("[ooo]", row_for(OWN), row_for(RENTED), row_for(OWN));
    struct ppn_node_id dead = id_of(LOST);
    bool done = false;

    silent[OWN] = true;
    cr_assert_not_null(node_takeover_dispatch(&flows, &dead, rows, on_dispatched, &done));
    pass(0);
    silent[RENTED] = true;
    pass(25);
    cr_assert_eq(orders, 0);
    pass(10);
    cr_assert_eq(orders, 1);
    pass(25);
    cr_assert(orders == 3 && done);
}

static void never(void *work)
{
    (void)work;
}

Test(turns, an_automatic_failover_goes_before_a_manual_one_of_its_priority)
{
    struct node_takeover_turns turns = TAILQ_HEAD_INITIALIZER(turns);
    struct node_takeover_turn all[NODE_TAKEOVER_TURNS + 2] = {};

    for (size_t i = 0; i < NODE_TAKEOVER_TURNS + 2; i++)
        (void)node_takeover_turn_take(&turns, &all[i], (struct node_task *)&turns,
                                      (struct ppn_claim){.automatic = i > NODE_TAKEOVER_TURNS},
                                      never);
    node_takeover_turn_end(&turns, &all[0]);
    cr_assert(all[NODE_TAKEOVER_TURNS + 1].held && !all[NODE_TAKEOVER_TURNS].held);
}
