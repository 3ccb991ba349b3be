// SPDX-License-Identifier: ISC

/* /v1/people: lists, adds, changes and removes people. Their devices are in the log, which ppn signs. */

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
#include "pool/admission/admission.h"
#include "services/devices/people/people.h"

/* ---- the list ---- */

/* Finds a VM of a person's list, even in the trash. */
static bool find_listed(const struct node_flows *flows, const json_t *list, size_t index,
                        struct node_vm *vm)
{
    struct api_vm_ref ref = {.is_id = true};
    return people_list_at(list, index, &ref.id) &&
           (node_vm_by_id(flows->directory, &ref.id, vm) == PPN_OK ||
            node_vm_trashed_newest(flows->directory, &ref, vm) == PPN_OK);
}

/* Omits VMs that no longer exist on any machine. */
static json_t *vms_json(const struct node_flows *flows, const struct person *person)
{
    json_t *vms = json_array();
    for (size_t i = 0; i < json_array_size(person->vms); i++) {
        struct node_vm vm;
        if (!find_listed(flows, person->vms, i, &vm))
            continue;
        (void)json_array_append_new(vms, json_pack("{sO ss sb ss*}", "id",
                                                   json_array_get(person->vms, i), "name",
                                                   vm.info.config.name, "operate",
                                                   people_list_has(person->operate, &vm.info.id),
                                                   "problem", people_obstacle(flows, &vm)));
    }
    return vms;
}

static json_t *person_json(const struct node_flows *flows, const struct person *person)
{
    struct admission_device_state state;
    json_t *devices = json_array();
    for (uint32_t i = 0; admission_device_at(flows->pool->log, i, &state); i++) {
        if (state.person == person->id && !state.revoked)
            (void)json_array_append_new(devices, json_string(state.device.name));
    }
    return json_pack("{so so so so}", "id", people_id_json(person->id), "name",
                     people_name_json(person->name), "vms", vms_json(flows, person), "devices",
                     devices);
}

static void list(const struct node_call *call)
{
    json_t *people = json_array();
    struct person person;
    for (uint32_t cursor = 0; people_next(call->flows->shared, &cursor, &person);) {
        size_t at = 0;
        while (at < json_array_size(people) &&
               strcmp(json_string_value(json_object_get(json_array_get(people, at), "name")),
                      person.name) <= 0)
            at++;
        (void)json_array_insert_new(people, at, person_json(call->flows, &person));
    }
    api_reply_json(call->request, json_pack("{so}", "people", people));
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

/* Lists the VMs that the person can no longer reach, or no longer operate. */
static json_t *removed_json(const struct node_flows *flows, const struct person *old,
                            const struct person *person)
{
    json_t *removed = json_array();
    for (size_t i = 0; i < json_array_size(old->vms); i++) {
        struct node_vm vm;
        if (!find_listed(flows, old->vms, i, &vm))
            continue;

        bool reaches = people_list_has(person->vms, &vm.info.id);
        if (!reaches || (people_list_has(old->operate, &vm.info.id) &&
                         !people_list_has(person->operate, &vm.info.id)))
            (void)json_array_append_new(
                removed, json_pack("{sO ss ss}", "id", json_array_get(old->vms, i), "name",
                                   vm.info.config.name, "access", reaches ? "operate" : "reach"));
    }
    return removed;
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
        call->request, json_pack("{so so*}", "person", person_json(call->flows, person), "removed",
                                 value != NULL ? removed_json(call->flows, old, person) : NULL)};
    if (value != NULL && ppn_json_flag(call->body, "dry_run")) {
        on_stored(storing, NULL);
        return;
    }
    (void)snprintf(setting, sizeof(setting), PEOPLE_PREFIX "%016" PRIx64, person->id);
    /* Without a watch the request lives until it is answered. */
    api_request_watch(call->request, &(struct api_watch){.context = NULL});
    if (node_shared_set(call->flows->shared, setting, value, NODE_SHARED_ALL, on_stored, storing,
                        &failure) != PPN_OK)
        on_stored(storing, &failure);
}

/* ---- add and change ---- */

static void check_list(struct api_fields *fields, const char *key)
{
    json_auto_t *list = api_field_take(fields, key);
    bool valid = list == NULL || (json_is_array(list) && json_array_size(list) <= PEOPLE_VMS_MAX);
    for (size_t i = 0; i < json_array_size(list); i++)
        valid = valid && json_is_string(json_array_get(list, i));
    if (!valid)
        api_fields_fail(fields, "field \"%s\" must be a list of at most %d names or ids of VMs",
                        key, PEOPLE_VMS_MAX);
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
    check_list(fields, keys->replace);
    check_list(fields, keys->add);
    check_list(fields, keys->remove);
}

/* Only checks the fields. Their values are later read from the call's body. */
static void check_fields(struct api_fields *fields, void *)
{
    json_t *name = api_field_take(fields, "name");
    if (name != NULL && !(json_is_string(name) && people_name_valid(json_string_value(name))))
        api_fields_fail(
            fields,
            "a person's name must be one line of 1 to %d bytes, with no space at either end",
            PEOPLE_NAME_MAX);
    json_decref(name);
    check_lists(fields, &vms_keys);
    check_lists(fields, &operate_keys);
    api_field_bool(fields, "dry_run", &(bool){});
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
            if (find_listed(call->flows, old->vms, at, &vm) &&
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
                            find_listed(call->flows, ids, i, &vm) ? vm.info.config.name : "a VM");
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

/* An unchanged name is not checked, so that the owner can always take a VM from a person. */
static enum ppn_error check_name(const struct node_call *call, const struct person *old,
                                 const char *name, struct ppn_failure *failure)
{
    wchar_t key[PEOPLE_NAME_MAX + 1], other_key[PEOPLE_NAME_MAX + 1];
    struct person other;
    uint32_t count = 0;
    if (name == NULL)
        return ppn_fail(failure, PPN_ERROR_INVALID, "field \"name\" is missing");
    if (old->name != NULL && strcmp(name, old->name) == 0)
        return PPN_OK;
    if (!people_name_key(name, key))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the name has a character that is invisible, unknown, or reverses text; "
                        "type it instead of pasting it");
    for (uint32_t cursor = 0; people_next(call->flows->shared, &cursor, &other); count++) {
        if (other.id != old->id && people_name_key(other.name, other_key) &&
            wcscmp(key, other_key) == 0)
            return ppn_fail(failure, PPN_ERROR_EXISTS,
                            "there is already a person named %s; choose another name", other.name);
    }
    if (old->name == NULL && count >= PEOPLE_MAX)
        return ppn_fail(failure, PPN_ERROR_FULL,
                        "a pool can have at most %d people; remove one first", PEOPLE_MAX);
    return PPN_OK;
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
    json_auto_t *value = json_pack("{ss s[] s[]}", "name", name, "vms", "operate");
    if (value == NULL) {
        api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
    } else if (make_lists(call, old, json_object_get(value, "vms"),
                          json_object_get(value, "operate"))) {
        if (people_read(old->id, value, &person))
            store(call, old, &person, value);
        else
            api_reply_error(call->request, PPN_ERROR_FULL, "a person can have at most %d VMs",
                            PEOPLE_VMS_MAX);
    }
}

static void add(const struct node_call *call)
{
    save(call, &(struct person){.id = os_random_u64() | 1});
}

const struct node_action node_action_person_add = {.no_vm = true, .read = check_fields, .run = add};

/* Returns false after answering the request with an error. */
static bool find(const struct node_call *call, struct person *person)
{
    uint64_t id = people_id_parse(api_request_segment(call->request, 0));
    bool found = people_find(call->flows->shared, id, person);
    if (!found)
        api_reply_with(call->request, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_PEOPLE_IDS),
                       "there is no person with this id; see {next}");
    return found;
}

static void change(const struct node_call *call)
{
    struct person person;
    if (find(call, &person))
        save(call, &person);
}

const struct node_action node_action_person_change = {
    .no_vm = true, .read = check_fields, .run = change};

static void remove_person(const struct node_call *call)
{
    struct person person;
    if (find(call, &person))
        store(call, &person, &person, NULL);
}

const struct node_action node_action_person_remove = {.no_vm = true, .run = remove_person};
