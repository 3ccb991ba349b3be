// SPDX-License-Identifier: ISC
#include "services/problem/core/conditions.h"

#include <stdio.h>
#include <string.h>

/* The alert kinds are stored in ledgers and sent to webhooks, so they are separate from the problem
 * codes. */
static const struct {
    enum problem_row row;
    enum alert_kind kind;
} alerts[] = {{PROBLEM_NODE_DOWN, ALERT_SILENT},
              {PROBLEM_NODE_DOWN_UNSEEN, ALERT_SILENT},
              {PROBLEM_NODE_DOWN_REPLACED, ALERT_SILENT},
              {PROBLEM_DISK_MISSING, ALERT_DISK_FAILING},
              {PROBLEM_DISK_FAILED, ALERT_DISK_FAILING},
              {PROBLEM_DISK_FAILING, ALERT_DISK_FAILING},
              {PROBLEM_DISK_FAILING_HERE, ALERT_DISK_FAILING},
              {PROBLEM_IMAGE_DAMAGED, ALERT_IMAGE},
              {PROBLEM_TOO_HOT, ALERT_HEAT},
              {PROBLEM_BATTERY_WORN, ALERT_BATTERY_WORN},
              {PROBLEM_DISK_WORN, ALERT_DISK_WORN},
              {PROBLEM_DISK_WORN_OUT, ALERT_DISK_WORN},
              {PROBLEM_DISK_NEARLY_FULL, ALERT_DISK_FULL},
              {PROBLEM_THIN_SPACE_LOW, ALERT_DISK_FULL},
              {PROBLEM_MAINS_FAILED, ALERT_MAINS},
              {PROBLEM_MAINS_FAILED_LOW, ALERT_MAINS},
              {PROBLEM_OUT_OF_POWER, ALERT_MAINS},
              {PROBLEM_OUT_OF_POWER_VMS, ALERT_MAINS},
              {PROBLEM_VM_RESTARTED, ALERT_RESTARTED},
              {PROBLEM_VM_RESTARTED_IN_SYNC, ALERT_RESTARTED},
              {PROBLEM_VM_RESTARTED_SYNC, ALERT_RESTARTED},
              {PROBLEM_VM_DIVERGED, ALERT_DIVERGED},
              {PROBLEM_VM_MISSING, ALERT_VM_MISSING},
              {PROBLEM_VM_VANISHED_WITH_BACKUP, ALERT_VM_MISSING},
              {PROBLEM_VM_VANISHED, ALERT_VM_MISSING},
              {PROBLEM_DISK_REWOUND, ALERT_REWOUND},
              {PROBLEM_DISK_REWOUND_GROWN, ALERT_REWOUND},
              {PROBLEM_DISK_REWOUND_UNFIT, ALERT_REWOUND},
              {PROBLEM_DISK_REWOUND_PLAIN, ALERT_REWOUND},
              {PROBLEM_DISK_REWOUND_NO_VM, ALERT_REWOUND},
              {PROBLEM_DISK_CORRUPT, ALERT_DAMAGE},
              {PROBLEM_DISK_CORRUPT_WITH_REPLICA, ALERT_DAMAGE},
              {PROBLEM_DISK_CORRUPT_WITH_BACKUP, ALERT_DAMAGE},
              {PROBLEM_DISK_OVERSIZED, ALERT_DAMAGE},
              {PROBLEM_DISK_UNLISTED, ALERT_DAMAGE},
              {PROBLEM_DAMAGE_LOST, ALERT_DAMAGE},
              {PROBLEM_DAMAGE_LOST_WITH_REPLICA, ALERT_DAMAGE},
              {PROBLEM_DAMAGE_UNDECIDED, ALERT_DAMAGE},
              {PROBLEM_DAMAGE_PENDING, ALERT_DAMAGE},
              {PROBLEM_SNAPSHOT_DAMAGED, ALERT_DAMAGE},
              {PROBLEM_MERGE_NO_SPACE, ALERT_MOVE},
              {PROBLEM_MERGE_FAILED, ALERT_MOVE},
              {PROBLEM_SYNC_WAITING, ALERT_SYNC},
              {PROBLEM_SYNC_DEGRADED, ALERT_SYNC},
              {PROBLEM_REPLICA_OLD, ALERT_REPLICA},
              {PROBLEM_REPLICA_MISSING, ALERT_REPLICA},
              {PROBLEM_REPLICA_DAMAGED, ALERT_REPLICA},
              {PROBLEM_REPLICA_OLD_ADVISED, ALERT_REPLICA},
              {PROBLEM_REPLICA_MISSING_ADVISED, ALERT_REPLICA},
              {PROBLEM_REPLICA_DAMAGED_ADVISED, ALERT_REPLICA},
              {PROBLEM_BACKUP_FAILED, ALERT_BACKUP},
              {PROBLEM_BACKUP_FAILED_ADVISED, ALERT_BACKUP},
              {PROBLEM_BUCKET_VANISHED, ALERT_DESTINATION},
              {PROBLEM_BUCKET_LOST_BACKUPS, ALERT_DESTINATION},
              {PROBLEM_DESTINATION_VANISHED, ALERT_DESTINATION},
              {PROBLEM_DESTINATION_LOST_BACKUPS, ALERT_DESTINATION},
              {PROBLEM_BACKUP_UNREPAIRED, ALERT_DESTINATION},
              {PROBLEM_BACKUP_DAMAGED, ALERT_DESTINATION},
              {PROBLEM_BACKUP_STILL_SUSPECT, ALERT_DESTINATION},
              {PROBLEM_BACKUP_SUSPECT, ALERT_DESTINATION},
              {PROBLEM_OLD_BACKUPS_DAMAGED, ALERT_DESTINATION},
              {PROBLEM_BACKUP_REPAIRED, ALERT_DESTINATION},
              {PROBLEM_VERIFY_FAILED, ALERT_DESTINATION},
              {PROBLEM_BUCKET_EXPIRES, ALERT_DESTINATION},
              {PROBLEM_BUCKET_ARCHIVES, ALERT_DESTINATION},
              {PROBLEM_PROTECTION_LOST, ALERT_DESTINATION},
              {PROBLEM_LOCKS_EXPIRING, ALERT_DESTINATION},
              {PROBLEM_SCHEDULED_UNKNOWN, ALERT_DESTINATION},
              {PROBLEM_SCHEDULED_MACHINE_GONE, ALERT_DESTINATION},
              {PROBLEM_BACKUP_DELETION, ALERT_RETENTION},
              {PROBLEM_PROOF_FAILED, ALERT_RESTORE_TEST},
              {PROBLEM_PROOF_FAILED_ADVISED, ALERT_RESTORE_TEST},
              {PROBLEM_VM_LOCKED, ALERT_LOCKED},
              {PROBLEM_AWAY, ALERT_AWAY},
              {PROBLEM_RETENTION_SHORTER, ALERT_RETENTION},
              {PROBLEM_RETENTION_OF_VM, ALERT_RETENTION},
              {PROBLEM_DISK_LOCKED, ALERT_DISK_LOCKED},
              {PROBLEM_DISK_LOCKED_UNSEALED, ALERT_DISK_LOCKED},
              {PROBLEM_UPGRADE_FAILED, ALERT_UPGRADE},
              {PROBLEM_FEED_REFUSED, ALERT_FEED},
              {PROBLEM_FEED_UNCONFIRMED, ALERT_FEED},
              {PROBLEM_FEED_SILENT, ALERT_FEED},
              {PROBLEM_FEED_DOWNLOAD, ALERT_FEED},
              {PROBLEM_RELEASE_READY, ALERT_RELEASE},
              {PROBLEM_UNSEALED, ALERT_UNSEALED},
              {PROBLEM_APP_DOWN, ALERT_APP},
              {PROBLEM_APP_STUCK, ALERT_APP},
              {PROBLEM_USB_UNPLUGGED, ALERT_USB},
              {PROBLEM_USB_ELSEWHERE, ALERT_USB},
              {PROBLEM_USB_NEEDS_RESTART, ALERT_USB},
              {PROBLEM_USB_FAILED, ALERT_USB},
              {PROBLEM_GUEST_DISK_FULL, ALERT_GUEST_DISK},
              {PROBLEM_GUEST_DISK_FULL_NO_SPACE, ALERT_GUEST_DISK},
              {PROBLEM_GUEST_DISK_LOW, ALERT_GUEST_DISK},
              {PROBLEM_GUEST_DISK_LOW_NO_SPACE, ALERT_GUEST_DISK},
              {PROBLEM_APP_ERROR, ALERT_APP_PROBLEM},
              {PROBLEM_APP_WARNING, ALERT_APP_PROBLEM},
              {PROBLEM_ROUTER_CLOSES_VM, ALERT_LAN},
              {PROBLEM_VLAN_UNDECLARED, ALERT_LAN},
              {PROBLEM_VLAN_NO_CABLE, ALERT_LAN},
              {PROBLEM_VLAN_DISCONNECTED, ALERT_LAN},
              {PROBLEM_VLAN_NO_ADDRESS, ALERT_LAN},
              {PROBLEM_VLAN_UNREACHABLE, ALERT_LAN},
              {PROBLEM_LAN_DISCONNECTED, ALERT_LAN},
              {PROBLEM_LAN_NO_ADDRESS, ALERT_LAN},
              {PROBLEM_LAN_UNREACHABLE, ALERT_LAN},
              {PROBLEM_OUTBOUND_OTHER_LAN, ALERT_OUTBOUND},
              {PROBLEM_OUTBOUND_TOO_MANY, ALERT_OUTBOUND},
              {PROBLEM_OUTBOUND_NO_ROUTER, ALERT_OUTBOUND},
              {PROBLEM_UPDATE_NO_SPACE, ALERT_UPDATE},
              {PROBLEM_UPDATE_FAILED, ALERT_UPDATE}};

/* Returns false if the problem raises no alert. */
static bool key_of(const struct problem *problem, struct alert_key *key)
{
    for (size_t i = 0; i < sizeof(alerts) / sizeof(alerts[0]); i++) {
        if (alerts[i].row != problem->row)
            continue;
        *key = (struct alert_key){.kind = (uint8_t)alerts[i].kind};
        if (key->kind != ALERT_UPGRADE)
            memcpy(key->subject, problem->subject.id, sizeof(key->subject));
        return true;
    }
    return false;
}

_Static_assert(ALERT_KINDS <= 64, "PROBLEM_UNKNOWN has a bit for each kind");

static bool is_unknown(const struct problem_evaluated *evaluated, const struct alert_key *key)
{
    return (evaluated->unknown >> key->kind & 1U) != 0;
}

/* For a silent machine, returns the problem that says what happened to its VMs, since that is what
 * the owner needs to know. */
static const struct problem *explanation(const struct problem_list *list,
                                         const struct problem *problem)
{
    const struct problem *found = NULL;
    if (problem->row == PROBLEM_NODE_DOWN || problem->row == PROBLEM_NODE_DOWN_UNSEEN) {
        static const char *const codes[] = {"disk-locked",     "out-of-power", "silent-since-cut",
                                            "failover-failed", "takeover",     "vms-stranded"};
        for (size_t i = 0; found == NULL && i < sizeof(codes) / sizeof(codes[0]); i++)
            found = problem_find(list, codes[i], problem->subject.name);
    }
    return found != NULL ? found : problem;
}

/* If the text does not fit, the details are truncated before the advice is. */
static void describe(struct problem problem, enum ppn_reader reader,
                     char out[static ALERT_TEXT_MAX + 1])
{
    static const char joint[] = ". Next: ";
    char text[PROBLEM_SENTENCE], fix[PROBLEM_SENTENCE];
    problem_hide(&problem, "words");       /* the words must be read from the machine's screen */
    problem.space = (struct ppn_space){0}; /* the list would crowd out the cause */
    size_t size = strlen(problem_words(&problem, PROBLEM_TEXT, reader, text));
    size_t needed = strlen(problem_words(&problem, PROBLEM_FIX, reader, fix)) + strlen(joint);
    size_t capacity =
        needed < ALERT_TEXT_MAX * 2 / 3 ? ALERT_TEXT_MAX - needed : ALERT_TEXT_MAX / 3;
    size -= size > 0 && text[size - 1] == '.';
    size = size < capacity ? size : capacity;
    (void)ppn_text_copy(out, size + 1, text);
    (void)snprintf(out + size, ALERT_TEXT_MAX + 1 - size, "%s%.*s", joint,
                   (int)(ALERT_TEXT_MAX - size - strlen(joint)), fix);
}

/* All destinations and pending deletions share the pool's alerts, which report only the latest
 * problem. The same applies to the newer states of one VM. */
static bool is_superseded(const struct problem_list *list, const struct problem *problem,
                          const struct alert_key *key)
{
    struct alert_key other_key;
    if (key->kind != ALERT_DESTINATION && key->kind != ALERT_RETENTION &&
        key->kind != ALERT_REWOUND)
        return false;

    for (const struct problem *other = list->items; other < list->items + list->count; other++)
        if ((other->level > problem->level ||
             (other->level == problem->level && other < problem)) &&
            key_of(other, &other_key) && memcmp(&other_key, key, sizeof(*key)) == 0)
            return true;
    return false;
}

uint32_t problem_conditions(const struct problem_list *list, bool operates, enum ppn_reader reader,
                            struct alert_condition *conditions, uint32_t capacity)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < list->count && count < capacity; i++) {
        const struct problem *problem = &list->items[i];
        struct alert_key key;
        if (!key_of(problem, &key) || (!operates && key.kind > ALERT_DISK_FULL))
            continue;
        const struct problem_evaluated *evaluated = problem_evaluated(list, key.subject);
        bool skip = evaluated != NULL && is_unknown(evaluated, &key);
        for (uint32_t k = 0; !skip && key.kind == ALERT_DISK_FAILING && k < count; k++)
            /* a failing disk has two rows */
            skip = memcmp(&conditions[k].key, &key, sizeof(key)) == 0;
        if (skip || is_superseded(list, problem, &key))
            continue;
        struct alert_condition *condition = &conditions[count++];
        *condition = (struct alert_condition){.key = key, .level = problem->level};
        (void)ppn_text_copy(condition->name, sizeof(condition->name),
                            problem->row == PROBLEM_RETENTION_SHORTER ? "all VMs"
                                                                      : problem->subject.name);
        if (problem->row == PROBLEM_BACKUP_DELETION)
            (void)ppn_text_copy(condition->name, sizeof(condition->name),
                                problem_value(problem, "vm"));
        describe(*explanation(list, problem), reader, condition->text);
    }
    return count;
}

bool problem_is_over(const void *context, const struct alert_key *key)
{
    const struct problem_list *list = context;
    struct alert_key raised;
    if (list->incomplete || key->kind >= ALERT_KINDS || key->kind == ALERT_RESTARTED)
        return false;
    for (uint32_t i = 0; i < list->count; i++) {
        if (key_of(&list->items[i], &raised) && memcmp(&raised, key, sizeof(raised)) == 0)
            return false;
    }
    const struct problem_evaluated *evaluated = problem_evaluated(list, key->subject);
    if (evaluated != NULL)
        return !is_unknown(evaluated, key);
    bool about_node = !alert_is_about_vm(key) || key->kind == ALERT_AWAY ||
                      (key->kind >= ALERT_HEAT && key->kind <= ALERT_MAINS) ||
                      key->kind == ALERT_DISK_LOCKED || key->kind == ALERT_UNSEALED ||
                      key->kind == ALERT_VM_MISSING;
    return about_node || list->has_all_vms; /* the machine is not a member, or the VM is gone */
}
