// SPDX-License-Identifier: ISC
/* How concurrent changes of a person or a team are merged. Whatever grants less access wins. */

#include "lib/base/json.h"
#include "pool/shared/shared_rules.h"
#include "services/devices/people/people.h"

#define ACCESS "access to VMs"
#define PCS    "access to office PCs"
#define TEAMS  "teams"

/* A person cannot have more VMs or PCs than the limit, or operate a VM that they cannot reach. */
static const char *repair(json_t *person)
{
    json_t *vms = json_object_get(person, "vms"), *operate = json_object_get(person, "operate");
    size_t before = json_array_size(vms) + json_array_size(operate);
    while (json_array_size(vms) > PEOPLE_VMS_MAX)
        (void)json_array_remove(vms, PEOPLE_VMS_MAX);

    for (size_t i = json_array_size(operate); i-- > 0;) {
        if (!ppn_json_has(vms, json_string_value(json_array_get(operate, i))))
            (void)json_array_remove(operate, i);
    }

    const char *changed = json_array_size(vms) + json_array_size(operate) < before ? ACCESS : NULL;
    while (json_array_remove(json_object_get(person, "pcs"), PEOPLE_PCS_MAX) == 0)
        changed = PCS;
    return changed;
}

static const char *repair_person(json_t *person)
{
    json_t *teams = json_object_get(person, "teams");
    const char *changed = repair(person);
    while (json_array_remove(teams, PEOPLE_MEMBERSHIPS_MAX) == 0)
        changed = TEAMS;
    return changed;
}

const struct shared_rules people_rules = {
    .fields = (const struct shared_field[]){{.key = "name", .title = "name"},
                                            {.key = "vms", .title = ACCESS, .set = true},
                                            {.key = "operate", .title = ACCESS, .set = true},
                                            {.key = "pcs", .title = PCS, .set = true},
                                            {.key = "teams", .title = TEAMS, .set = true},
                                            {}},
    .removal = SHARED_REMOVAL_IS_FINAL,
    .repair = repair_person,
    .title = "the person",
    .title_key = "name"};

const struct shared_rules people_team_rules = {
    .fields = (const struct shared_field[]){{.key = "name", .title = "name"},
                                            {.key = "vms", .title = ACCESS, .set = true},
                                            {.key = "operate", .title = ACCESS, .set = true},
                                            {.key = "pcs", .title = PCS, .set = true},
                                            {}},
    .removal = SHARED_REMOVAL_IS_FINAL,
    .repair = repair,
    .title = "the team",
    .title_key = "name"};
