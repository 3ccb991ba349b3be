// SPDX-License-Identifier: ISC
#include "services/backup/state/hold.h"

#include <string.h>

#include "lib/base/log.h"
#include "services/backup/state/schedule_setting.h"

bool retention_waits(const struct report_event *waited)
{
    return waited->order != 0 && waited->data_ms < SCHEDULE_WAIT_MS;
}

static bool reports_loss(const struct ppn_vm_info *vm)
{
    for (size_t i = 0; i < PPN_APP_PROBLEMS_MAX; i++) {
        const struct ppn_app_problem *problem = &vm->status.report.problems[i];
        if (problem->error && (strcmp(problem->code, "mass-change") == 0 ||
                               strcmp(problem->code, "files-damaged") == 0))
            return true;
    }
    return false;
}

static bool has_recovered(const struct ppn_vm_info *vm)
{
    /* Any report from the app sets one of these two. */
    bool has_reported = vm->status.report.grows_live || vm->status.report.ignores_sync;
    return (has_reported || vm->config.demand.app.name[0] == '\0') && !reports_loss(vm);
}

bool backup_is_held(const struct node_report *report, const struct ppn_vm_info *vm)
{
    return reports_loss(vm) ||
           retention_waits(node_report_find(report, &vm->id, REPORT_WAITED, HOLD_KEY));
}

bool backup_hold_store(struct node_report *report, const struct ppn_vm_info *vm)
{
    struct report_event hold = *node_report_find(report, &vm->id, REPORT_WAITED, HOLD_KEY);
    if (retention_waits(&hold) || !reports_loss(vm))
        return false;

    hold.vm = vm->id;
    hold.kind = REPORT_WAITED;
    hold.data_ms = 0;
    memcpy(hold.repo, HOLD_KEY, sizeof(HOLD_KEY));
    node_report_add(report, hold);
    ppn_log(PPN_LOG_INFO, "backups-held", "vm=%s", vm->config.name);
    return true;
}

void backup_hold_release(struct node_report *report, const struct ppn_vm_info *vm)
{
    struct report_event hold = *node_report_find(report, &vm->id, REPORT_WAITED, HOLD_KEY);
    if (!retention_waits(&hold) || !has_recovered(vm))
        return;

    hold.data_ms = SCHEDULE_WAIT_MS;
    node_report_add(report, hold);
}
