// SPDX-License-Identifier: ISC
/* Plans the VMs, and the settings that belong to each one. A restored VM has a new ID, so it is matched
 * to the old VM by name. That also works for a VM that the owner has restored separately. */

#include <stdio.h>

#include "lib/input/port.h"
#include "lib/input/text.h"
#include "lib/model/publication.h"
#include "services/backup/core/backup_keep.h"
#include "services/backup/settings/plan.h"
#include "services/backup/settings/plan_item.h"
#include "services/devices/people/people.h"

#define STALE_MS (INT64_C(1000) * BACKUP_WEEK_S)

/* ---- choosing backups ---- */

/* Records snapshot `index` under `key` unless a later one is there. Snapshots arrive newest first, but
 * within one VM the sequence numbers decide, because a date may be wrong. */
static void offer(json_t *latest, const char *key, const struct restic_snapshot *all, size_t index)
{
    const struct restic_snapshot *known = &all[ppn_json_count(latest, key)];

    if (json_object_get(latest, key) == NULL ||
        (ppn_request_id_equal(&known->vm, &all[index].vm) && all[index].sequence > known->sequence))
        (void)ppn_json_put(latest, key, json_integer((json_int_t)index));
}

json_t *restore_choose_backups(const struct restic_snapshot *snapshots, size_t count,
                               int64_t until_ms, int64_t now_ms)
{
    json_auto_t *by_vm = json_object(), *by_name = json_object(), *encrypted = json_object();
    int64_t newest_ms = 0;
    char id[PPN_UUID_TEXT];

    for (size_t i = count; i-- > 0;) {
        const struct restic_snapshot *snapshot = &snapshots[i];
        ppn_request_id_text(&snapshot->vm, id);
        if (snapshot->complete && restic_format_encrypted(snapshot->format))
            (void)ppn_json_put(encrypted, id, json_true());
        if (!snapshot->complete || snapshot->unix_ms > until_ms)
            continue;

        offer(by_vm, id, snapshots, i);
        offer(by_name, snapshot->name, snapshots, i);
        /* A date in the future is wrong, and would make all other backups look stale. */
        if (newest_ms == 0 && snapshot->unix_ms <= now_ms)
            newest_ms = snapshot->unix_ms;
    }

    json_t *chosen = json_array(), *index;
    const char *vm;
    json_object_foreach(by_vm, vm, index)
    {
        const struct restic_snapshot *snapshot = &snapshots[json_integer_value(index)];
        bool superseded = !json_equal(index, json_object_get(by_name, snapshot->name));
        (void)json_array_append_new(
            chosen, json_pack("{sb ss ss ss so sI sb sb}", "superseded", superseded, "backup",
                              snapshot->id, "vm", vm, "name", snapshot->name, "pool",
                              ppn_json_hex(snapshot->pool.bytes, PPN_HASH_SIZE), "time_unix_ms",
                              (json_int_t)snapshot->unix_ms, "stale",
                              snapshot->unix_ms < newest_ms - STALE_MS, "unencrypted",
                              plan_flag(encrypted, vm) && snapshot->format <= RESTIC_FORMAT &&
                                  !restic_format_encrypted(snapshot->format)));
    }
    return chosen;
}

/* A VM that was renamed after its last backup is not superseded by the one that took its name. */
static void rename_backup(json_t *backup, const json_t *settings, int64_t settings_ms)
{
    const char *name =
        ppn_json_text(plan_find(settings, "vms", "id", ppn_json_text(backup, "vm")), "name");
    int64_t named_ms = json_integer_value(json_object_get(backup, "time_unix_ms"));

    if (named_ms < settings_ms && ppn_name_valid(name) &&
        strcmp(name, ppn_json_text(backup, "name")) != 0) {
        (void)ppn_json_put(backup, "name", json_string(name));
        (void)ppn_json_put(backup, "superseded", json_false());
        named_ms = settings_ms;
    }
    (void)ppn_json_put(backup, "named_unix_ms", json_integer(named_ms));
}

void restore_name_backups(json_t *chosen, const json_t *settings, int64_t settings_ms)
{
    json_auto_t *by_name = json_object();

    for (size_t i = 0; i < json_array_size(chosen); i++) {
        json_t *backup = json_array_get(chosen, i);
        rename_backup(backup, settings, settings_ms);

        const char *name = ppn_json_text(backup, "name");
        const json_t *rival = json_object_get(by_name, name);
        if (!plan_flag(backup, "superseded") &&
            (rival == NULL ||
             ppn_json_count(backup, "named_unix_ms") > ppn_json_count(rival, "named_unix_ms")))
            (void)json_object_set(by_name, name, backup);
    }

    for (size_t i = json_array_size(chosen); i-- > 0;) {
        const json_t *backup = json_array_get(chosen, i);
        if (json_object_get(by_name, ppn_json_text(backup, "name")) != backup)
            (void)json_array_remove(chosen, i);
    }
}

/* ---- a VM's settings ---- */

struct match {
    const char *name;
    const char *old_id;    /* the ID that it has in the backups */
    const json_t *old;     /* the VM in the old pool's settings, or NULL */
    const json_t *current; /* the VM in this pool; NULL until it is restored */
};

static json_t *with_new_id(const json_t *ids, const struct match *vm)
{
    const char *id = ppn_json_text(vm->current, "id");
    json_t *result = json_array();

    for (size_t i = 0; i < json_array_size(ids); i++) {
        if (!json_equal(json_array_get(ids, i), json_object_get(vm->old, "id")))
            (void)json_array_append(result, json_array_get(ids, i));
        else if (!ppn_json_has(ids, id))
            (void)json_array_append_new(result, json_string(id));
    }
    return result;
}

/* Adds the steps that replace the old VM's ID in each restored person or team. Access that the owner
 * has withdrawn since an earlier restore therefore stays withdrawn. `list` is also the route's name.
 * Returns whether any of them had the VM. */
static bool add_grants(const struct plan *plan, const struct match *vm, const char *list,
                       const char *kind, json_t *steps)
{
    const json_t *people = json_object_get(plan->old, list);
    const char *old_id = ppn_json_text(vm->old, "id");
    bool had_users = false;

    for (size_t i = 0; i < json_array_size(people) && i < PEOPLE_MAX; i++) {
        const json_t *old = json_array_get(people, i);
        const char *id = ppn_json_text(old, "id");
        const json_t *person = plan_find(plan->current, list, "id", id);
        if (!ppn_json_has(json_object_get(old, "vms"), old_id) ||
            !plan_provides(plan, kind, ppn_json_text(old, "name")) || people_id_parse(id) == 0)
            continue;

        had_users = true;
        person = person != NULL ? person : old;
        if (!ppn_json_has(json_object_get(person, "vms"), old_id))
            continue;

        json_t *body = json_pack("{ss so so}", "name", ppn_json_text(person, "name"), "vms",
                                 with_new_id(json_object_get(person, "vms"), vm), "operate",
                                 with_new_id(json_object_get(person, "operate"), vm));
        (void)json_array_append_new(steps, plan_call("POST", body, "/v1/%s/%s", list, id));
    }
    return had_users;
}

static void add_users(const struct plan *plan, const struct match *vm)
{
    json_auto_t *steps = json_array();
    bool had_users = add_grants(plan, vm, "teams", "team", steps);
    had_users |= add_grants(plan, vm, "people", "person", steps);

    json_t *item = had_users ? plan_add(plan, "access", "Access to", vm->name) : NULL;
    size_t count = json_array_size(steps);
    if (count > 0)
        plan_ready(plan, item, json_incref(steps));

    for (size_t i = 0; i < count; i++) {
        const json_t *body = json_object_get(json_array_get(steps, i), "body");
        bool operates =
            ppn_json_has(json_object_get(body, "operate"), ppn_json_text(vm->current, "id"));
        plan_note(item, PLAN_NO_ADVICE, "%s%s%s", ppn_json_text(body, "name"),
                  operates ? " (can operate)" : "", i + 1 < count ? "," : ".");
    }
}

/* Whether any VM had this domain as an internal one after the requested time. */
static bool domain_became_internal(const struct plan *plan, const char *domain)
{
    json_t *later = json_object_get(plan->source, "later_ports"), *ports;
    char text[PPN_PUBLICATION_TEXT];
    const char *vm;

    (void)snprintf(text, sizeof(text), "%s" PPN_INTERNAL_SUFFIX, domain);
    json_object_foreach(later, vm, ports)
    {
        if (json_object_get(ports, text) != NULL)
            return true;
    }
    return false;
}

static bool has_internal_domain(const struct plan *plan, json_t *ports)
{
    char domain[PPN_DOMAIN_MAX + 1];
    const char *text;
    json_t *node;

    json_object_foreach(ports, text, node)
    {
        if (ppn_internal_domain_parse(text, domain) || domain_became_internal(plan, text))
            return true;
    }
    return false;
}

static bool vm_became_internal(const struct plan *plan, const struct match *vm)
{
    const json_t *later = json_object_get(plan->source, "later_ports");
    return has_internal_domain(plan, json_object_get(later, vm->old_id)) ||
           has_internal_domain(plan, json_object_get(later, vm->name)) ||
           has_internal_domain(plan, json_object_get(vm->old, "ports"));
}

/* `text` is from ppn_publication_text. `node` is the machine that listened for it, or "". */
static void add_publication(const struct plan *plan, const struct match *vm, const char *text,
                            const char *node)
{
    struct input_port port;
    bool is_port = input_published_port(input_string(text), &port);
    char name[2 * PPN_DOMAIN_MAX], internal[PPN_DOMAIN_MAX + 1], later[PPN_PUBLICATION_TEXT];

    (void)snprintf(later, sizeof(later), "%s" PPN_INTERNAL_SUFFIX, text);
    if (!is_port && domain_became_internal(plan, text))
        text = later;
    bool is_internal = ppn_internal_domain_parse(text, internal);
    const char *domain = is_internal ? internal : text;
    (void)snprintf(name, sizeof(name), "%s:%s", vm->name, text);

    json_t *item =
        is_port ? plan_add(plan, "port", "Port", name) : plan_add(plan, "domain", "Domain", domain);
    if (json_object_get(json_object_get(vm->current, "ports"), text) != NULL)
        return;

    /* A client chooses the name that it asks for, so any public way to port 443 opens the app. */
    bool is_public =
        is_port ? node[0] != '\0' && !port.udp && port.vm_port == PPN_PORT_HTTPS : !is_internal;
    if (is_public && vm_became_internal(plan, vm)) {
        plan_unavailable(item, PLAN_NO_ADVICE,
                         "%s later had an internal domain, and this would make it public.",
                         vm->name);
        return;
    }

    /* A machine's own address may be on the internet, so using it needs the owner's confirmation. */
    bool same_node =
        plan->confirmed && ppn_json_has(json_object_get(plan->current, "machines"), node);
    json_t *body = is_port ? json_pack("{si si ss}", "port", port.port, "vm_port", port.vm_port,
                                       "protocol", port.udp ? "udp" : "tcp")
                           : json_pack("{ss}", "domain", domain);
    if (is_internal)
        (void)ppn_json_put(body, "internal", json_true());
    if (same_node)
        (void)ppn_json_put(body, "node", json_string(node));
    plan_ready(plan, item,
               json_pack("[o]", plan_call("POST", body, "/v1/vms/%s/ports",
                                          ppn_json_text(vm->current, "id"))));

    if (is_internal)
        plan_note(item, PPN_NEXT(LIST_PUBLISHED),
                  "It leads to %s, and stays internal. Its DNS records may change; see {next}.",
                  vm->name);
    else if (!is_port)
        plan_note(item, PLAN_NO_ADVICE,
                  "It leads to %s, and was public at the time of the backup. Update its DNS record "
                  "if your public address has changed.",
                  vm->name);
    else if (same_node)
        plan_note(item, PLAN_NO_ADVICE, "It is published on %s.", node);
    else
        plan_note(item, PPN_NEXT(LIST_PUBLISHED), "It has a new LAN address; see {next}.");
}

/* Without settings, a VM's ports become known only from the result of its restore. */
static void add_reported_ports(const struct plan *plan, const struct match *vm, const char *list)
{
    char *copy = strdup(list), *rest = copy;
    for (const char *text; (text = strsep(&rest, " ")) != NULL && text[0] != '\0';)
        add_publication(plan, vm, text, "");
    free(copy);
}

/* `key` names both the setting and its route, and `field` is the field of that route's body. */
static void add_annotation(const struct plan *plan, const struct match *vm, const char *key,
                           const char *field, const char *title)
{
    const char *text = ppn_json_text(vm->old, key);
    if (text[0] == '\0')
        return;

    json_t *item = plan_add(plan, key, title, vm->name);
    if (ppn_json_text(vm->current, key)[0] == '\0')
        plan_ready(
            plan, item,
            json_pack("[o]", plan_call("PUT", json_pack("{ss}", field, text), "/v1/vms/%s/%s",
                                       ppn_json_text(vm->current, "id"), key)));
}

static void add_vm_settings(const struct plan *plan, const struct match *vm)
{
    json_t *ports = json_object_get(vm->old, "ports"), *node;
    const char *text;
    unsigned count = 0;

    add_users(plan, vm);
    json_object_foreach(ports, text, node)
    {
        if (count++ < PPN_PUBLICATIONS_OF_VM_MAX && json_is_string(node))
            add_publication(plan, vm, text, json_string_value(node));
    }
    add_annotation(plan, vm, "notes", "notes", "Notes on");
    add_annotation(plan, vm, "keyboard", "layout", "Keyboard layout of");

    if (plan_flag(vm->old, "allow_rented") && !plan_flag(vm->current, "allow_rented"))
        plan_unavailable(
            plan_add(plan, "allow-rented", "Replica on a rented machine for", vm->name),
            PPN_NEXT(PROTECT_RENTED, vm->name),
            "This permission is never restored. To grant it again, use {next}.");
}

/* ---- VMs ---- */

static void restore_vm(const struct plan *plan, json_t *item, const struct match *vm,
                       const json_t *backup)
{
    bool of_old_pool =
        json_equal(json_object_get(backup, "pool"), json_object_get(plan->source, "old_pool"));
    bool removed = of_old_pool && plan->old != NULL && vm->old == NULL;
    bool stale = plan_flag(backup, "stale"), suspect = plan_flag(backup, "suspect");

    if (stale && (removed || !of_old_pool)) {
        plan_skipped(
            item, PPN_NEXT(RESTORE, vm->name),
            "It was removed, and its backups ended over a week before the newest one. If you "
            "need it, use {next}.");
        return;
    }

    json_t *body =
        json_pack("{ss ss ss sb}", "place", ppn_json_text(plan->source, "place"), "backup",
                  ppn_json_text(backup, "backup"), "name", vm->name, "as_it_was", true);
    if (stale || removed || suspect)
        (void)ppn_json_put(body, "stopped", json_true());
    if (plan->confirmed && plan_flag(vm->old, "no_backup"))
        (void)ppn_json_put(body, "no_backup", json_true());
    (void)json_object_update_missing(body, json_object_get(plan->request, "vm_options"));

    plan_ready(plan, item,
               json_pack("[{ss so} {ss}]", "do", "restore", "body", body, "do", "wait"));
    (void)ppn_json_put(item, "retired", json_boolean(stale || removed));

    if (suspect)
        plan_note(item, PLAN_NO_ADVICE,
                  "It is not started, because a revoked or unknown machine wrote this backup. If "
                  "that machine was stolen, restore a backup from before the theft instead.");
    else if (stale || removed)
        plan_note(item, PLAN_NO_ADVICE, "It is not started, because %s.",
                  removed ? "it appears to have been removed"
                          : "its backups ended long before the others");
    if (plan->confirmed && plan_flag(vm->old, "no_backup"))
        plan_note(item, PLAN_NO_ADVICE, "It is excluded from scheduled backups.");
    if (plan_flag(backup, "unencrypted"))
        plan_note(item, PLAN_NO_ADVICE,
                  "This backup predates its encryption, so its disk is stored unencrypted.");
}

static void add_vm(const struct plan *plan, const json_t *backup)
{
    const char *id = ppn_json_text(backup, "vm"), *name = ppn_json_text(backup, "name");
    struct match vm = {name, id, plan_find(plan->old, "vms", "id", id),
                       plan_find(plan->current, "vms", "id", id)};

    /* If the VM with this ID is in this pool, it has been backed up again since it was restored. */
    if (vm.current != NULL)
        vm.old = plan_find(plan->old, "vms", "name", name);
    else
        vm.current = plan_find(plan->current, "vms", "name", name);

    json_t *item = plan_add(plan, "vm", "VM", name);
    (void)json_object_set(item, "backup", json_object_get(backup, "backup"));
    (void)json_object_set(item, "time_unix_ms", json_object_get(backup, "time_unix_ms"));
    if (vm.current == NULL)
        restore_vm(plan, item, &vm, backup);

    /* A VM that was already in the pool is changed only with the owner's confirmation. */
    if ((vm.current == NULL && !plan_is(item, "ready")) ||
        (plan_is(item, "present") && !plan->confirmed))
        return;

    if (vm.old != NULL)
        add_vm_settings(plan, &vm);
    else if (!plan_flag(item, "retired"))
        add_reported_ports(plan, &vm, ppn_json_text(item, "old_ports"));
}

static void add_vm_without_backup(const struct plan *plan, const json_t *old)
{
    const char *name = ppn_json_text(old, "name");
    const struct match vm = {name, ppn_json_text(old, "id"), old,
                             plan_find(plan->current, "vms", "name", name)};
    if (plan_find(plan->source, "backups", "vm", vm.old_id) != NULL)
        return;

    json_t *item = plan_add(plan, "vm", "VM", name);
    if (vm.current == NULL)
        plan_unavailable(item, PLAN_NO_ADVICE, "This destination has no backup of it.");
    else if (item != NULL && plan->confirmed)
        add_vm_settings(plan, &vm);
}

void plan_vms(const struct plan *plan)
{
    const json_t *backups = json_object_get(plan->source, "backups");
    for (size_t i = 0; i < json_array_size(backups); i++)
        add_vm(plan, json_array_get(backups, i));

    plan_each(plan, "vms", add_vm_without_backup);
}
