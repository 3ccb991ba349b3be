// SPDX-License-Identifier: ISC
#include "monitor/core/condition.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/vm.h"

struct alert_key alert_node_key(enum alert_kind kind, const struct ppn_node_id *node)
{
    struct alert_key key = {.kind = (uint8_t)kind};
    memcpy(key.subject, node->bytes, sizeof(node->bytes));
    return key;
}

struct alert_key alert_vm_key(enum alert_kind kind, const struct ppn_request_id *vm)
{
    struct alert_key key = {.kind = (uint8_t)kind};
    memcpy(key.subject, vm->bytes, sizeof(vm->bytes));
    return key;
}

void alert_clean(char *text)
{
    for (; *text != '\0'; text++) {
        if (*text < ' ' || *text > '~')
            *text = '?';
    }
}

void alert_span_text(int64_t ms, char text[static ALERT_SPAN_TEXT])
{
    static const struct {
        int64_t ms;
        const char *word;
    } units[] = {{86400000, "day"}, {3600000, "hour"}, {60000, "minute"}, {1000, "second"}};
    size_t at = 0;
    while (at + 1 < sizeof(units) / sizeof(units[0]) && ms < 2 * units[at].ms)
        at++;
    int64_t count = ms > 0 ? (ms - 1) / units[at].ms + 1 : 1;
    (void)snprintf(text, ALERT_SPAN_TEXT, "%lld %s%s", (long long)count, units[at].word,
                   count == 1 ? "" : "s");
}

static void describe(struct alert_condition *condition, const char *note, const char *what,
                     const char *command, int64_t unix_ms, struct ppn_wall now)
{
    char age[ALERT_SPAN_TEXT], last[96] = "";
    size_t size = strlen(note);
    const char *gap = size > 0 && strchr(".?", note[size - 1]) != NULL ? " " : ". ";
    if (unix_ms > 0) {
        alert_span_text(now.unix_ms - unix_ms, age);
        (void)snprintf(last, sizeof(last), "The last %s is %s old. ", what, age);
    }
    (void)snprintf(condition->text, sizeof(condition->text), "%.*s%s%sTo see more: ppn %s %s",
                   PPN_PROTECTION_NOTE_MAX, note, size > 0 ? gap : "", last, command,
                   condition->name);
}

static enum alert_verdict judge_replica(const struct ppn_protection *asked,
                                        const struct ppn_protection_status *status,
                                        struct ppn_wall now, struct alert_condition *condition)
{
    enum ppn_replica_state state = status->replica_state;
    if (asked->copy == PPN_REPLICA_OFF || state == PPN_REPLICA_CURRENT)
        return ALERT_GOOD;
    if (state == PPN_REPLICA_FIRST && status->replica_note[0] == '\0')
        return ALERT_UNKNOWN;
    condition->level = state == PPN_REPLICA_BEHIND    ? ALERT_REPLICA_OLD
                       : state == PPN_REPLICA_DAMAGED ? ALERT_REPLICA_DAMAGED
                                                      : ALERT_REPLICA_MISSING;
    describe(condition, status->replica_note, "copy", "show",
             state == PPN_REPLICA_BEHIND ? status->replica_unix_ms : 0, now);
    return ALERT_BAD;
}

enum alert_verdict alert_judge_vm(enum alert_kind kind, const struct ppn_protection *asked,
                                  const struct ppn_protection_status *status, struct ppn_wall now,
                                  struct alert_condition *condition)
{
    if (kind == ALERT_REPLICA)
        return judge_replica(asked, status, now, condition);
    PPN_ASSERT(kind == ALERT_BACKUP || kind == ALERT_RESTORE_TEST);
    bool backup = kind == ALERT_BACKUP;
    const char *note = backup ? status->backup_note : status->restore_test_note;
    if (note[0] == '\0')
        return ALERT_GOOD;
    condition->level = 1;
    describe(condition, note, backup ? "good backup" : "good proof", "backups",
             backup ? status->backup_unix_ms : status->restore_test_unix_ms, now);
    return ALERT_BAD;
}

enum alert_verdict alert_judge_key(const struct ppn_vm_status *status,
                                   struct alert_condition *condition)
{
    if (!status->locked || status->state != PPN_VM_WAITING)
        return ALERT_GOOD;
    condition->level = 1;
    describe(condition, status->reason, "", "show", 0, (struct ppn_wall){0});
    return ALERT_BAD;
}

enum alert_verdict alert_judge_app(const struct ppn_vm_info *vm, struct alert_condition *condition)
{
    const struct ppn_vm_status *status = &vm->status;
    bool runs = status->state == PPN_VM_RUNNING;
    bool stuck = status->state == PPN_VM_PAUSED || status->state == PPN_VM_FAILED ||
                 (status->state == PPN_VM_WAITING && !status->locked);
    if (vm->config.demand.app.name[0] == '\0' || status->state == PPN_VM_STOPPED ||
        status->health == PPN_HEALTH_OK)
        return ALERT_GOOD;
    /* Any task may keep the VM off, and an update also stops the app in a running one. */
    if (runs ? status->health != PPN_HEALTH_FAILED || strcmp(status->task, "update") == 0
             : !stuck || status->task[0] != '\0')
        return ALERT_UNKNOWN;
    condition->level = 1;
    describe(condition, runs ? "Its VM runs. A restart may help" : status->reason, "", "show", 0,
             (struct ppn_wall){0});
    return ALERT_BAD;
}

enum alert_verdict alert_judge_update(const struct ppn_vm_status *status,
                                      struct alert_condition *condition)
{
    const struct ppn_last_update *last = &status->last_update;
    if (last->result != PPN_UPDATE_REVERTED && last->result != PPN_UPDATE_FAILED)
        return ALERT_GOOD;
    condition->level = last->result;
    describe(condition, last->note, "", "tasks", 0, (struct ppn_wall){0});
    return ALERT_BAD;
}

bool alert_is_nearly_full(uint64_t total_bytes, uint64_t free_bytes, bool was)
{
    uint64_t most = (uint64_t)20 << 30;
    uint64_t least = total_bytes / 10 < most ? total_bytes / 10 : most;
    return free_bytes < (was ? least + least / 5 : least);
}
