// SPDX-License-Identifier: ISC
#include "services/devices/people/access.h"

#include "lib/base/json.h"

bool people_is_member(const struct person *person, uint64_t team)
{
    for (size_t i = 0; i < json_array_size(person->teams); i++) {
        const char *id = json_string_value(json_array_get(person->teams, i));
        if (id != nullptr && people_id_parse(id) == team)
            return true;
    }
    return false;
}

bool people_next_team_of(const struct node_shared *shared, const struct person *person,
                         uint32_t *cursor, struct person *team)
{
    while (json_array_size(person->teams) > 0 && people_next_team(shared, cursor, team)) {
        if (people_is_member(person, team->id))
            return true;
    }
    return false;
}

bool people_may_reach(const struct node_shared *shared, const struct person *person,
                      const struct ppn_request_id *vm)
{
    struct person team;
    bool may = people_list_has(person->vms, vm);
    for (uint32_t cursor = 0; !may && people_next_team_of(shared, person, &cursor, &team);)
        may = people_list_has(team.vms, vm);
    return may;
}

bool people_may_operate(const struct node_shared *shared, const struct person *person,
                        const struct ppn_request_id *vm)
{
    struct person team;
    bool may = people_list_has(person->operate, vm);
    for (uint32_t cursor = 0; !may && people_next_team_of(shared, person, &cursor, &team);)
        may = people_list_has(team.operate, vm);
    return may;
}

bool people_may_operate_any(const struct node_shared *shared, const struct person *person)
{
    struct person team;
    bool may = json_array_size(person->operate) > 0;
    for (uint32_t cursor = 0; !may && people_next_team_of(shared, person, &cursor, &team);)
        may = json_array_size(team.operate) > 0;
    return may;
}

static void add_missing(json_t *ids, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *id = json_array_get(list, i);
        if (json_is_string(id) && !ppn_json_has(ids, json_string_value(id)))
            (void)json_array_append(ids, id);
    }
}

json_t *people_reachable(const struct node_shared *shared, const struct person *person)
{
    json_t *ids = json_array();
    struct person team;
    add_missing(ids, person->vms);
    for (uint32_t cursor = 0; people_next_team_of(shared, person, &cursor, &team);)
        add_missing(ids, team.vms);
    return ids;
}

json_t *people_reachable_pcs(const struct node_shared *shared, const struct person *person)
{
    json_t *ids = json_array();
    struct person team;
    add_missing(ids, person->pcs);
    for (uint32_t cursor = 0; people_next_team_of(shared, person, &cursor, &team);)
        add_missing(ids, team.pcs);
    return ids;
}

uint64_t people_access_revision(const struct node_shared *shared, const struct person *person)
{
    uint64_t sum = person->revision;
    struct person team;
    for (uint32_t cursor = 0; people_next_team_of(shared, person, &cursor, &team);)
        sum += team.revision;
    return sum;
}
