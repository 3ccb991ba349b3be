// SPDX-License-Identifier: ISC
/* Which of three members backs up to a destination. Member N has the id N, and this machine is 1. */

#include <criterion/criterion.h>
#include <string.h>

#include "lib/model/features.h"
#include "pool/admission/admission.h"
#include "services/backup/schedule/schedule_state.h"
#include "services/backup/state/flow.h"

enum { MEMBERS = 3, FORMER = 4 }; /* the last is an earlier identity of member 3 */

static const char *const names[] = {"", "n1", "n2", "cellar", "n2"};
static ppn_feature_set features[MEMBERS + 1];
static bool is_off;
static struct node_pool pool = {.identity.id.bytes = {1}};
static struct node_flows flows = {.pool = &pool};
static struct node_schedule schedule = {.flows = &flows, .on = true};

// NOLINTBEGIN(*-reserved-identifier,cert-dcl*,readability-*)
#define REPLACE(type, name, ...)                                                                   \
    type __wrap_##name(__VA_ARGS__);                                                               \
    type __wrap_##name(__VA_ARGS__)

REPLACE(bool, node_member_next, const struct node_pool *, uint32_t *cursor,
        struct node_member *member)
{
    if (*cursor == MEMBERS)
        return false;
    ++*cursor;
    *member = (struct node_member){.id.bytes = {(uint8_t)*cursor}, .name = names[*cursor]};
    return true;
}

REPLACE(bool, node_member_by_name, const struct node_pool *, const char *name,
        struct node_member *member)
{
    for (uint32_t cursor = 0; __wrap_node_member_next(&pool, &cursor, member);)
        if (strcmp(member->name, name) == 0)
            return true;
    return false;
}

REPLACE(bool, node_member_alive, const struct node_pool *, const struct ppn_node_id *)
{
    return true;
}

REPLACE(bool, node_profile_by_id, const struct node_pool *, const struct ppn_node_id *id,
        struct ppn_profile *profile)
{
    *profile = (struct ppn_profile){.features = features[id->bytes[0]]};
    return true;
}

REPLACE(struct ppn_load, node_load_by_id, const struct node_pool *, const struct ppn_node_id *)
{
    return (struct ppn_load){};
}

REPLACE(enum ppn_error, node_repository_check_runner, const struct node_pool *,
        const struct restic_repository *, const struct ppn_node_id *, struct ppn_failure *)
{
    return PPN_OK;
}

REPLACE(bool, vm_host_is_off, const struct vm_host *)
{
    return is_off;
}

REPLACE(uint32_t, admission_identities, const struct admission *, const struct ppn_node_id *id,
        struct ppn_node_id *ids)
{
    ids[0] = *id;
    ids[1] = (struct ppn_node_id){{FORMER}};
    return id->bytes[0] == MEMBERS ? 2 : 1;
}

REPLACE(const char *, admission_last_name, const struct admission *, const struct ppn_node_id *id)
{
    return names[id->bytes[0]];
}
// NOLINTEND(*-reserved-identifier,cert-dcl*,readability-*)

/* Returns 0 if there is none. */
static int runner(void)
{
    struct ppn_node_id id;
    return schedule_runner(&schedule, &id) ? id.bytes[0] : 0;
}

Test(runner, only_an_upgraded_machine_takes_over)
{
    schedule.repo.location.kind = RESTIC_S3;
    cr_expect_eq(runner(), 1);

    is_off = true;
    cr_expect_eq(runner(), 0);
    features[3] = PPN_FEATURES_ALL;
    cr_expect_eq(runner(), 3);
    features[2] = PPN_FEATURES_ALL;
    cr_expect_eq(runner(), 2);
}

Test(runner, a_folder_without_an_id_stays_with_its_renamed_machine)
{
    struct restic_repository repo = {.location = {.kind = RESTIC_FOLDER, .host = "n2"}};
    struct node_member host;
    pool.log = (struct admission *)&pool; /* only the replaced functions get it */

    cr_assert(node_repository_host(&pool, &repo, &host));
    cr_expect_str_eq(host.name, "cellar");
    cr_expect(node_repository_is_ambiguous(&pool, &repo));

    node_repository_infer_host(&pool, &(struct ppn_node_id){{1}}, &repo);
    cr_expect(ppn_node_id_is_zero(&repo.node), "n1 has only rewritten the setting");
    node_repository_infer_host(&pool, &(struct ppn_node_id){{2}}, &repo);
    cr_expect_eq(repo.node.bytes[0], 2, "the new n2 has added it");
}
