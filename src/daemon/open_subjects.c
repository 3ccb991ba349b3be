// SPDX-License-Identifier: ISC
#include <stdlib.h>

#include "daemon/action_table.h"
#include "daemon/node.h"
#include "node/tasks/task_history.h"
#include "node/vms/own_vms.h"
#include "node/vms/spawn/spawn_origin.h"
#include "services/address/addresses.h"
#include "services/address/routers.h"
#include "services/app/update_schedule.h"
#include "services/backup/create/backup.h"
#include "services/backup/restore/restore.h"
#include "services/backup/schedule/schedule.h"
#include "services/backup/settings/collect.h"
#include "services/change/snapshot_expiry.h"
#include "services/clone/clone.h"
#include "services/devices/api/device_blocks.h"
#include "services/devices/passkey/passkey.h"
#include "services/devices/people/reach.h"
#include "services/devices/vpn/vpn.h"
#include "services/encryption/state_key/state_keys.h"
#include "services/events/events.h"
#include "services/failover/leases.h"
#include "services/failover/takeover.h"
#include "services/files/files.h"
#include "services/history/history.h"
#include "services/https/https.h"
#include "services/monitor/alerts.h"
#include "services/monitor/reports.h"
#include "services/move/moves.h"
#include "services/replica/replicas.h"
#include "services/scrub/scrubs.h"
#include "services/status/views.h"
#include "services/upgrade/upgrade.h"
#include "services/usb/devices.h"
#include "services/zone/zone.h"
#include "vm/host/operations/vm_conversion.h"
#include "vm/host/operations/vm_growth.h"

static void on_task(void *context, const struct node_task *task)
{
    const struct node *node = context;
    node_history_task(node->flows.history, task);
    node_events_task(node->flows.events, task);
    node_own_vms_task_changed(node->flows.own_vms, node_task_vm(task));
}

static bool is_replicated(void *context, struct node_task *task, bool first, json_t *result)
{
    const struct node *node = context;
    struct ppn_failure warning;
    if (first && node->flows.replicas != NULL)
        (void)node_replicas_update_now(node->flows.replicas, node_task_vm(task));
    if (!node_replicas_await_task(node->flows.replicas, task, &warning))
        return false;
    if (warning.code != PPN_OK)
        node_task_advise(task, warning.advice, "%s", warning.text);
    node_replicas_warn(result, &warning);
    return true;
}

static void record_event(void *context, const char *action, const char *subject, const char *note)
{
    struct node *node = context;
    struct history_entry entry = {.result = HISTORY_DONE};
    history_text(entry.node, sizeof(entry.node), node->pool.name);
    history_text(entry.action, sizeof(entry.action), action);
    history_text(entry.subject, sizeof(entry.subject), subject);
    history_text(entry.note, sizeof(entry.note), note);
    node_history_write(node->flows.history, &entry, &node->pool.identity.id);
}

enum ppn_error node_open_tasks(struct node *node, struct ppn_failure *failure)
{
    struct node_tasks_config config = {
        .pool = &node->pool, .context = node, .changed = on_task, .may_end = is_replicated};
    return node_tasks_open(&config, &node->flows.tasks, failure);
}

static enum ppn_error open_addresses(struct node *node, struct ppn_failure *failure)
{
    node->flows.addresses = node_addresses_open(&node->flows);
    return node->flows.addresses ? PPN_OK : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

static enum ppn_error open_routers(struct node *node, struct ppn_failure *failure)
{
    return node_routers_open(&node->flows, record_event, node, &node->flows.routers, failure);
}

static enum ppn_error open_zone(struct node *node, struct ppn_failure *failure)
{
    node->flows.zone = node_zone_open(&node->flows);
    return node->flows.zone ? PPN_OK : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

static enum ppn_error open_growth(struct node *node, struct ppn_failure *failure)
{
    vm_conversions_open(node->flows.host);
    node->flows.growth = vm_growth_open(node->flows.host);
    return node->flows.growth ? PPN_OK : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

static enum ppn_error open_moves_and_clones(struct node *node, struct ppn_failure *failure)
{
    struct node_flows *flows = &node->flows;
    flows->clones = node_clones_open(flows, node_spawn_origin_names(flows->spawn_origin));
    if (flows->clones == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    return node_moves_open(flows, &flows->moves, failure);
}

static enum ppn_error open_replicas(struct node *node, struct ppn_failure *failure)
{
    struct node_flows *flows = &node->flows;
    node->snapshot_expiry = node_snapshot_expiry_open(flows);
    if (node->snapshot_expiry == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    return node_replicas_open(flows, &flows->replicas, failure);
}

static enum ppn_error open_scrubs(struct node *node, struct ppn_failure *failure)
{
    node->flows.scrubs = node_scrubs_open(&node->flows);
    return node->flows.scrubs ? PPN_OK : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

static void write_history(void *context, struct retention_entry *done)
{
    struct node *node = context;
    struct history_entry entry = {.number = done->number,
                                  .unix_ms = done->unix_ms,
                                  .result = done->running  ? HISTORY_RUNNING
                                            : done->failed ? HISTORY_FAILED
                                                           : HISTORY_DONE};
    history_text(entry.node, sizeof(entry.node), node->pool.name);
    history_text(entry.action, sizeof(entry.action), done->action);
    history_text(entry.subject, sizeof(entry.subject), done->vm);
    history_text(entry.note, sizeof(entry.note), done->note);
    node_history_write(node->flows.history, &entry, &node->pool.identity.id);
    done->number = entry.number;
    done->unix_ms = entry.unix_ms;
}

static enum ppn_error open_backups(struct node *node, struct ppn_failure *failure)
{
    struct node_flows *flows = &node->flows;
    flows->backups = node_backups_open(flows, flows->shared);
    if (flows->backups != NULL)
        flows->schedule = node_schedule_open(flows->backups, flows->shared,
                                             (struct retention_history){write_history, node});
    flows->files = node_files_open(flows);
    if (flows->schedule == NULL || flows->files == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    node_restore_register(flows->backups, flows->clones);
    settings_backup_register(flows->backups);
    return PPN_OK;
}

static enum ppn_error open_usb_devices(struct node *node, struct ppn_failure *failure)
{
    struct node_flows *flows = &node->flows;
    flows->usb_devices = usb_devices_open(flows);
    return flows->usb_devices ? PPN_OK : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

static enum ppn_error open_updates(struct node *node, struct ppn_failure *failure)
{
    node->flows.updates = node_updates_open(&node->flows);
    return node->flows.updates ? PPN_OK : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

static enum ppn_error open_upgrade(struct node *node, struct ppn_failure *failure)
{
    return node_upgrade_open(&node->flows, failure);
}

static enum ppn_error open_alerts(struct node *node, struct ppn_failure *failure)
{
    struct node_flows *flows = &node->flows;
    flows->alerts = node_alerts_open(flows, node_view_problems);
    return flows->alerts ? PPN_OK : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

static enum ppn_error open_metrics(struct node *node, struct ppn_failure *failure)
{
    struct node_flows *flows = &node->flows;
    struct node_reports_config config = {&node->pool, flows->peers, flows->own_vms, flows->alerts};
    flows->reports = node_reports_open(&config);
    return flows->reports ? PPN_OK : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

static enum ppn_error open_takeovers(struct node *node, struct ppn_failure *failure)
{
    struct node_flows *flows = &node->flows;
    node_leases_set_replicas(flows->leases, flows->replicas);
    flows->takeovers = node_takeovers_open(flows);
    return flows->takeovers ? PPN_OK : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

static void on_blocked(void *context)
{
    node_notify_members(context, NULL, 0, NULL, 0);
}

static enum ppn_error open_devices(struct node *node, struct ppn_failure *failure)
{
    struct node_flows *flows = &node->flows;
    flows->device_blocks = node_device_blocks_open(flows, on_blocked, node);
    flows->passkeys = flows->device_blocks != NULL ? passkeys_new() : NULL;
    return flows->passkeys ? PPN_OK : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

static enum ppn_error open_people(struct node *node, struct ppn_failure *failure)
{
    struct node_flows *flows = &node->flows;
    flows->people = people_reach_open(flows);
    return flows->people ? PPN_OK : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

static enum ppn_error open_https(struct node *node, struct ppn_failure *failure)
{
    node->flows.https = node_https_open(&node->flows);
    return node->flows.https ? PPN_OK : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

/* Another machine now serves the devices. Handle that like a change to their entries in the log. */
static void on_vpn_moved(void *context)
{
    node_notify_members(context, NULL, 0, NULL, 0);
}

static enum ppn_error open_vpn(struct node *node, struct ppn_failure *failure)
{
    node->flows.vpn = node_vpn_open(&node->flows, on_vpn_moved, node);
    return node->flows.vpn ? PPN_OK : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

static enum ppn_error open_state_keys(struct node *node, struct ppn_failure *failure)
{
    struct node_flows *flows = &node->flows;
    flows->state_keys = node_state_keys_open(flows);
    return flows->state_keys ? PPN_OK : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

typedef enum ppn_error open_fn(struct node *node, struct ppn_failure *failure);

/* The subjects, in the order of opening. Each registers its kinds of tasks. */
static open_fn *const openers[] = {
    open_addresses, open_zone,        open_growth,     open_replicas, open_moves_and_clones,
    open_takeovers, open_backups,     open_state_keys, open_upgrade,  open_alerts,
    open_metrics,   open_people,      open_https,      open_vpn,      open_devices,
    open_updates,   open_usb_devices, open_scrubs,     open_routers,  NULL,
};

enum ppn_error node_open_subjects(struct node *node, struct ppn_failure *failure)
{
    node->flows.host = node_own_vms_host(node->flows.own_vms);
    node_tasks_set_history(node->flows.tasks, record_event);
    for (size_t i = 0; openers[i] != NULL; i++) {
        enum ppn_error error = openers[i](node, failure);
        if (error != PPN_OK)
            return error;
    }
    node_actions_register(&node->flows);
    node_tasks_resume(node->flows.tasks);
    return PPN_OK;
}

/* A service that was never opened is NULL. */
void node_close_subjects(struct node *node)
{
    node_addresses_close(node->flows.addresses);
    node->flows.addresses = NULL;
    node_routers_close(node->flows.routers);
    node->flows.routers = NULL;
    node_zone_close(node->flows.zone);
    node->flows.zone = NULL;
    node_vpn_close(node->flows.vpn);
    node->flows.vpn = NULL;
    node_https_close(node->flows.https);
    node->flows.https = NULL;
    people_reach_close(node->flows.people);
    node->flows.people = NULL;
    node_device_blocks_close(node->flows.device_blocks);
    node->flows.device_blocks = NULL;
    free(node->flows.passkeys);
    node->flows.passkeys = NULL;
    node_reports_close(node->flows.reports);
    node->flows.reports = NULL;
    node_alerts_close(node->flows.alerts);
    node->flows.alerts = NULL;
    node_state_keys_close(node->flows.state_keys);
    node->flows.state_keys = NULL;
    vm_growth_close(node->flows.growth);
    node->flows.growth = NULL;
    usb_devices_close(node->flows.usb_devices);
    node->flows.usb_devices = NULL;
    node_files_close(node->flows.files);
    node->flows.files = NULL;
    node_updates_close(node->flows.updates);
    node->flows.updates = NULL;
    node_tasks_close(node->flows.tasks);
    node->flows.tasks = NULL;
    node_upgrade_close(node->flows.upgrade);
    node->flows.upgrade = NULL;
    node_schedule_close(node->flows.schedule);
    node->flows.schedule = NULL;
    node_backups_close(node->flows.backups); /* after the tasks, which use it */
    node->flows.backups = NULL;
    node_clones_close(node->flows.clones);
    node->flows.clones = NULL;
    node_moves_close(node->flows.moves);
    node->flows.moves = NULL;
    node_scrubs_close(node->flows.scrubs);
    node->flows.scrubs = NULL;
    node_takeovers_close(node->flows.takeovers);
    node->flows.takeovers = NULL;
    node_snapshot_expiry_close(node->snapshot_expiry);
    node->snapshot_expiry = NULL;
    node_replicas_close(node->flows.replicas);
    node->flows.replicas = NULL;
}
