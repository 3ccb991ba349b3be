// SPDX-License-Identifier: ISC

/* /v1/people and /v1/teams: lists, adds, changes and removes people and teams. People's devices are
 * in the log, which ppn signs. */

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/base/step.h"
#include "lib/os/os_random.h"
#include "node/api/action.h"
#include "node/api/find.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"
#include "services/devices/pcs/pcs.h"
#include "services/devices/people/access.h"
#include "services/devices/people/view.h"

static_assert((int)PEOPLE_PCS_MAX >= (int)PCS_MAX, "a person can have every PC");

static void list(const struct node_call *call)
{
    api_reply_json(call->request, people_view_all(call->flows));
}

static const char *noun(const struct person *person)
{
    return person->is_team ? "team" : "person";
}

const struct node_action node_action_people = {.no_vm = true, .run = list};

/* ---- storing ---- */

struct storing {
    struct api_request *request;
    json_t *answer;
};

static void on_stored(void *context, const struct ppn_failure *failure)
{
    struct storing *storing = context;
    if (failure != NULL)
        api_reply_failure(storing->request, failure);
    else
        api_reply_json(storing->request, json_incref(storing->answer));
    json_decref(storing->answer);
    free(storing);
}

/* Answers with the person once `value` is on the disk. A NULL value removes the person. All members
 * get the value, because a member without `operate` may also run the person's VMs. */
static void store(const struct node_call *call, const struct person *old,
                  const struct person *person, const json_t *value)
{
    char setting[sizeof(PEOPLE_PREFIX) + PEOPLE_ID_DIGITS];
    struct ppn_failure failure;
    struct storing *storing = malloc(sizeof(*storing));
    if (storing == NULL) {
        api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    *storing = (struct storing){
        call->request,
        json_pack("{so so*}", noun(person), people_view(call->flows, person), "removed",
                  value != NULL ? people_view_removed(call->flows, old, person) : NULL)};
    if (value != NULL && ppn_json_flag(call->body, "dry_run")) {
        on_stored(storing, NULL);
        return;
    }
    (void)snprintf(setting, sizeof(setting), "%s%016" PRIx64,
                   person->is_team ? PEOPLE_TEAM_PREFIX : PEOPLE_PREFIX, person->id);
    /* Without a watch the request lives until it is answered. */
    api_request_watch(call->request, &(struct api_watch){.context = NULL});
    if (node_shared_set(call->flows->shared, setting, value, NODE_SHARED_ALL, on_stored, storing,
                        &failure) != PPN_OK)
        on_stored(storing, &failure);
}

/* ---- add and change ---- */

static void check_list(struct api_fields *fields, const char *key, const char *items)
{
    json_auto_t *list = api_field_take(fields, key);
    bool valid = list == NULL || (json_is_array(list) && json_array_size(list) <= PEOPLE_VMS_MAX);
    for (size_t i = 0; i < json_array_size(list); i++)
        valid = valid && json_is_string(json_array_get(list, i));
    if (!valid)
        api_fields_fail(fields, "field \"%s\" must be a list of at most %d names or ids of %s", key,
                        PEOPLE_VMS_MAX, items);
}

/* The fields of a request that change one of a person's two lists. */
struct list_keys {
    const char *replace, *add, *remove;
};

static const struct list_keys vms_keys = {"vms", "add_vms", "remove_vms"};
static const struct list_keys operate_keys = {"operate", "add_operate", "remove_operate"};

static void check_lists(struct api_fields *fields, const struct list_keys *keys)
{
    if (api_fields_has(fields, keys->replace) &&
        (api_fields_has(fields, keys->add) || api_fields_has(fields, keys->remove)))
        api_fields_fail(fields, "either replace the list of VMs, or add and remove single VMs");
    check_list(fields, keys->replace, "VMs");
    check_list(fields, keys->add, "VMs");
    check_list(fields, keys->remove, "VMs");
}

/* Only checks the fields. Their values are later read from the call's body. */
static void check_fields(struct api_fields *fields, void *)
{
    json_t *name = api_field_take(fields, "name");
    if (name != NULL && !(json_is_string(name) && people_name_valid(json_string_value(name))))
        api_fields_fail(fields,
                        "a name must be one line of 1 to %d bytes, with no space at either end",
                        PEOPLE_NAME_MAX);
    json_decref(name);
    check_lists(fields, &vms_keys);
    check_lists(fields, &operate_keys);
    check_list(fields, "add_pcs", "office PCs");
    check_list(fields, "remove_pcs", "office PCs");
    api_field_bool(fields, "dry_run", &(bool){});
}

static void check_person_fields(struct api_fields *fields, void *arguments)
{
    check_fields(fields, arguments);
    check_list(fields, "add_teams", "teams");
    check_list(fields, "remove_teams", "teams");
}

static void append(json_t *ids, const struct ppn_request_id *id)
{
    char text[PPN_UUID_TEXT];
    ppn_request_id_text(id, text);
    if (!people_list_has(ids, id))
        (void)json_array_append_new(ids, json_string(text));
}

/* Appends the ids of the VMs in `typed`. A VM that the person already has may be in the trash.
 * Returns false after answering the request with an error. */
static bool resolve(const struct node_call *call, const struct person *old, const json_t *typed,
                    json_t *ids)
{
    for (size_t i = 0; i < json_array_size(typed); i++) {
        const char *text = json_string_value(json_array_get(typed, i));
        struct ppn_failure failure;
        struct api_vm_ref ref;
        struct node_vm vm;
        if (api_vm_ref_parse(text != NULL ? text : "", &ref, &failure) != PPN_OK) {
            api_reply_failure(call->request, &failure);
            return false;
        }
        if (ref.is_id && people_list_has(old->vms, &ref.id))
            append(ids, &ref.id);
        else if (node_serve_which(call->flows, call->request, &ref, &vm))
            append(ids, &vm.info.id);
        else
            return false;
    }
    return true;
}

/* Like resolve, but a name means the person's own VMs if they have any of that name. Access to a
 * VM in the trash can then be removed too. */
static bool resolve_removed(const struct node_call *call, const struct person *old,
                            const json_t *typed, json_t *ids)
{
    json_auto_t *others = json_array();
    for (size_t i = 0; i < json_array_size(typed); i++) {
        json_t *text = json_array_get(typed, i);
        bool is_own = false;
        for (size_t at = 0; at < json_array_size(old->vms); at++) {
            struct node_vm vm;
            if (people_find_listed(call->flows, old->vms, at, &vm) &&
                strcmp(vm.info.config.name, json_string_value(text)) == 0) {
                append(ids, &vm.info.id);
                is_own = true;
            }
        }
        if (!is_own)
            (void)json_array_append(others, text);
    }
    return resolve(call, old, others, ids);
}

/* Appends the ids of `from` that are not in `except`. */
static void append_all(json_t *ids, const json_t *from, const json_t *except)
{
    struct ppn_request_id id;
    for (size_t i = 0; i < json_array_size(from); i++) {
        if (people_list_at(from, i, &id) && !people_list_has(except, &id))
            append(ids, &id);
    }
}

/* Fills `ids` with one list as the request leaves it, and adds what it removes to `removed`.
 * Returns false after answering the request with an error. */
static bool change_list(const struct node_call *call, const struct person *old,
                        const struct list_keys *keys, const json_t *kept, json_t *ids,
                        json_t *removed)
{
    const json_t *replacement = json_object_get(call->body, keys->replace);
    if (!resolve_removed(call, old, json_object_get(call->body, keys->remove), removed))
        return false;

    append_all(ids, replacement == NULL ? kept : NULL, removed);
    if (!resolve(call, old, replacement, ids) ||
        !resolve(call, old, json_object_get(call->body, keys->add), ids))
        return false;

    for (size_t i = 0; i < json_array_size(ids); i++) {
        struct node_vm vm;
        if (ppn_json_has(removed, json_string_value(json_array_get(ids, i)))) {
            api_reply_error(call->request, PPN_ERROR_INVALID, "you cannot both add and remove %s",
                            people_find_listed(call->flows, ids, i, &vm) ? vm.info.config.name
                                                                         : "a VM");
            return false;
        }
    }
    return true;
}

/* Fills both lists. A person can reach every VM that they operate, and stops operating a VM that is
 * taken from them. */
static bool make_lists(const struct node_call *call, const struct person *old, json_t *vms,
                       json_t *operate)
{
    json_auto_t *removed = json_array(), *lost = json_array(), *operated = json_array();
    if (!change_list(call, old, &vms_keys, old->vms, vms, removed))
        return false;

    append_all(lost, old->operate, vms);
    append_all(operated, old->operate, lost);
    if (!change_list(call, old, &operate_keys, operated, operate, removed))
        return false;

    append_all(vms, operate, NULL);
    return true;
}

/* ---- lists that a request changes only item by item: teams and office PCs ---- */

struct references {
    const char *add, *remove; /* the fields of the request */
    size_t max;
    const char *contradiction;
    /* `text` is an id or a name. Returns the id, or NULL after answering with an error. */
    json_t *(*resolve)(const struct node_call *call, const char *text);
    bool (*exists)(const struct node_shared *shared, const char *id);
};

static json_t *resolve_team(const struct node_call *call, const char *text)
{
    struct person team;
    uint64_t found = 0;
    uint32_t count = 0;
    for (uint32_t cursor = 0; people_next_team(call->flows->shared, &cursor, &team);) {
        if (team.id == people_id_parse(text))
            return people_id_json(team.id);
        if (strcmp(team.name, text) == 0 && count++ == 0)
            found = team.id;
    }
    if (count == 1)
        return people_id_json(found);

    api_reply_with(call->request, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_PEOPLE),
                   "%s called %s; see {next}", count == 0 ? "no team is" : "several teams are",
                   people_name_valid(text) ? text : "that");
    return nullptr;
}

static bool team_exists(const struct node_shared *shared, const char *id)
{
    return people_find_team(shared, people_id_parse(id), &(struct person){});
}

static json_t *resolve_pc(const struct node_call *call, const char *text)
{
    struct pc_list pcs;
    pcs_load(call->flows->shared, &pcs);
    const struct pc *pc = pcs_find(&pcs, text);
    if (pc != nullptr)
        return json_string(pc->id);

    api_reply_with(call->request, PPN_ERROR_NOT_FOUND, PPN_NEXT(SHOW_VPN),
                   "no office PC is called %s, or several are; see {next}",
                   people_name_valid(text) ? text : "that");
    return nullptr;
}

static bool pc_exists(const struct node_shared *shared, const char *id)
{
    struct pc_list pcs;
    pcs_load(shared, &pcs);
    return pcs_find(&pcs, id) != nullptr;
}

static const struct references team_references = {
    .add = "add_teams",
    .remove = "remove_teams",
    .max = PEOPLE_MEMBERSHIPS_MAX,
    .contradiction = "a person cannot both join and leave the same team",
    .resolve = resolve_team,
    .exists = team_exists};
static const struct references pc_references = {
    .add = "add_pcs",
    .remove = "remove_pcs",
    .max = PEOPLE_PCS_MAX,
    .contradiction = "you cannot both add and remove the same office PC",
    .resolve = resolve_pc,
    .exists = pc_exists};

/* Appends the ids of what this field of the request names, unless `ids` has them. */
static bool resolve_all(const struct node_call *call, const struct references *kind,
                        const char *key, json_t *ids)
{
    const json_t *typed = json_object_get(call->body, key);
    for (size_t i = 0; i < json_array_size(typed); i++) {
        json_auto_t *id = kind->resolve(call, json_string_value(json_array_get(typed, i)));
        if (id == nullptr)
            return false;
        if (!ppn_json_has(ids, json_string_value(id)))
            (void)json_array_append(ids, id);
    }
    return true;
}

/* Fills `ids` with the list `old` as the request leaves it. An item that this node does not know may
 * still be on its way here, so it is dropped only to stay within the limit. */
static bool make_references(const struct node_call *call, const struct references *kind,
                            const json_t *old, json_t *ids)
{
    json_auto_t *left = json_array();
    if (!resolve_all(call, kind, kind->remove, left))
        return false;

    for (size_t i = 0; i < json_array_size(old); i++) {
        json_t *id = json_array_get(old, i);
        if (json_is_string(id) && !ppn_json_has(left, json_string_value(id)))
            (void)json_array_append(ids, id);
    }
    if (!resolve_all(call, kind, kind->add, ids))
        return false;

    for (size_t i = json_array_size(ids); i-- > 0;) {
        const char *id = json_string_value(json_array_get(ids, i));
        if (ppn_json_has(left, id)) {
            api_reply_error(call->request, PPN_ERROR_INVALID, "%s", kind->contradiction);
            return false;
        }
        if (json_array_size(ids) > kind->max && !kind->exists(call->flows->shared, id))
            (void)json_array_remove(ids, i);
    }
    return true;
}

/* ---- saving ---- */

typedef bool next_fn(const struct node_shared *shared, uint32_t *cursor, struct person *person);

static enum ppn_error check_unused(const struct node_call *call, next_fn *next, uint64_t id,
                                   const wchar_t *key, struct ppn_failure *failure)
{
    wchar_t other_key[PEOPLE_NAME_MAX + 1];
    struct person other;
    for (uint32_t cursor = 0; next(call->flows->shared, &cursor, &other);) {
        if (other.id != id && people_name_key(other.name, other_key) && wcscmp(key, other_key) == 0)
            return ppn_fail(failure, PPN_ERROR_EXISTS,
                            "there is already a %s named %s; choose another name", noun(&other),
                            other.name);
    }
    return PPN_OK;
}

/* An unchanged name is not checked, so that the owner can always take a VM from a person. */
static enum ppn_error check_name(const struct node_call *call, const struct person *old,
                                 const char *name, struct ppn_failure *failure)
{
    wchar_t key[PEOPLE_NAME_MAX + 1];
    if (name == NULL)
        return ppn_fail(failure, PPN_ERROR_INVALID, "field \"name\" is missing");
    if (old->name != NULL && strcmp(name, old->name) == 0)
        return PPN_OK;
    if (!people_name_key(name, key))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the name has a character that is invisible, unknown, or reverses text; "
                        "type it instead of pasting it");
    if (check_unused(call, people_next, old->id, key, failure) != PPN_OK)
        return failure->code;
    return check_unused(call, people_next_team, old->id, key, failure);
}

static void save(const struct node_call *call, const struct person *old)
{
    const char *name = json_string_value(json_object_get(call->body, "name"));
    struct ppn_failure failure;
    struct person person;
    name = name != NULL ? name : old->name;
    if (check_name(call, old, name, &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
        return;
    }
    json_auto_t *value = json_pack("{ss s[] s[] s[]}", "name", name, "vms", "operate", "pcs");
    if (value == NULL || (!old->is_team && !ppn_json_put(value, "teams", json_array()))) {
        api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    if (!make_lists(call, old, json_object_get(value, "vms"), json_object_get(value, "operate")) ||
        !make_references(call, &pc_references, old->pcs, json_object_get(value, "pcs")) ||
        !make_references(call, &team_references, old->teams, json_object_get(value, "teams")))
        return;

    if (people_read(old->id, value, &person)) {
        person.is_team = old->is_team;
        store(call, old, &person, value);
    } else if (json_array_size(person.teams) > PEOPLE_MEMBERSHIPS_MAX) {
        api_reply_error(call->request, PPN_ERROR_FULL, "a person can be in at most %d teams",
                        PEOPLE_MEMBERSHIPS_MAX);
    } else {
        api_reply_error(call->request, PPN_ERROR_FULL, "a %s can have at most %d VMs", noun(old),
                        PEOPLE_VMS_MAX);
    }
}

/* Returns false after answering the request with an error. */
static bool check_limit(const struct node_call *call, next_fn *next, uint32_t limit,
                        const char *plural)
{
    struct person one;
    uint32_t count = 0;
    for (uint32_t cursor = 0; next(call->flows->shared, &cursor, &one);)
        count++;
    if (count >= limit)
        api_reply_error(call->request, PPN_ERROR_FULL,
                        "a pool can have at most %u %s; remove one first", limit, plural);
    return count < limit;
}

static void add(const struct node_call *call)
{
    if (check_limit(call, people_next, PEOPLE_MAX, "people"))
        save(call, &(struct person){.id = os_random_u64() | 1});
}

const struct node_action node_action_person_add = {
    .no_vm = true, .read = check_person_fields, .run = add};

/* A machine that ignores teams would lock their members out of the VMs that it runs. Teams first ship
 * in the same release as known routers, so they share that feature's bit (features.h). Returns false
 * after answering with an error. */
static bool check_releases(const struct node_call *call)
{
    const struct node_pool *pool = call->flows->pool;
    struct ppn_profile profile;
    struct node_member member;
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        if (ppn_node_id_equal(&member.id, &pool->identity.id) ||
            !node_profile_by_id(pool, &member.id, &profile) ||
            (profile.features & PPN_FEATURE_ROUTERS) != 0)
            continue;

        api_reply_with(call->request, PPN_ERROR_UNSUPPORTED, PPN_NEXT(UPGRADE),
                       "%s runs an older version of PPN, so it cannot apply teams: upgrade %s",
                       member.name, member.name);
        return false;
    }
    return true;
}

static void add_team(const struct node_call *call)
{
    if (check_releases(call) && check_limit(call, people_next_team, PEOPLE_TEAMS_MAX, "teams"))
        save(call, &(struct person){.id = os_random_u64() | 1, .is_team = true});
}

const struct node_action node_action_team_add = {
    .no_vm = true, .read = check_fields, .run = add_team};

/* Finds the person or team that the path names. Returns false after answering with an error. */
static bool find(const struct node_call *call, struct person *person)
{
    uint64_t id = people_id_parse(api_request_segment(call->request, 0));
    bool is_team = strcmp(api_request_route(call->request)->pattern, "teams/*") == 0;
    bool found = (is_team ? people_find_team : people_find)(call->flows->shared, id, person);
    if (!found)
        api_reply_with(call->request, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_PEOPLE_IDS),
                       "there is no %s with this id; see {next}", is_team ? "team" : "person");
    return found;
}

static void change(const struct node_call *call)
{
    struct person person;
    if (find(call, &person))
        save(call, &person);
}

const struct node_action node_action_person_change = {
    .no_vm = true, .read = check_person_fields, .run = change};
const struct node_action node_action_team_change = {
    .no_vm = true, .read = check_fields, .run = change};

static void remove_one(const struct node_call *call)
{
    struct person person;
    if (find(call, &person))
        store(call, &person, &person, NULL);
}

const struct node_action node_action_person_remove = {.no_vm = true, .run = remove_one};
const struct node_action node_action_team_remove = {.no_vm = true, .run = remove_one};
