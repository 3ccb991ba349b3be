// SPDX-License-Identifier: ISC
#include "lib/base/limits.h"
#include "lib/base/slice.h"
#include "lib/model/arch.h"
#include "lib/model/features.h"
#include "lib/model/rights.h"
#include "lib/model/thin.h"
#include "lib/model/too_old.h"
#include "services/problem/core/evaluate_rewind.h"
#include "services/problem/core/judge.h"
#include "services/problem/core/space.h"

enum { DAY_MS = 86400000, LEASE_SHORT_DAYS = 7, RELEASE_OLD_DAYS = 30 };

/* Adds the problem that says what to do about the VMs of a machine that is gone. Returns NULL if it
 * has no VMs. */
static struct problem *evaluate_stranded(struct problem_list *list, const struct problem_pool *pool,
                                         const struct problem_node *node)
{
    const struct problem_names *replicated = &node->replicated_vms;
    int64_t replica_ms = node->oldest_replica_unix_ms;
    const char *age = replica_ms > 0 ? PROBLEM_SPAN(pool->now_unix_ms - replica_ms) : NULL;
    const char *time = replica_ms > 0 ? PROBLEM_NUMBER(replica_ms) : NULL;
    if (node->orphans == 1)
        return PROBLEM_ADD(list, TAKEOVER, &node->subject, node->first_orphan, age, time, "1");
    if (node->orphans > 1)
        return PROBLEM_ADD(list, TAKEOVER_SEVERAL, &node->subject,
                           replicated->count > 0 ? replicated->text : node->first_orphan, age, time,
                           PROBLEM_NUMBER(node->orphans));
    if (replicated->count > 0)
        return PROBLEM_ADD(list, STRANDED_WITH_REPLICA, &node->subject, replicated->text, age, time,
                           PROBLEM_NUMBER(replicated->count), node->detail);
    if (node->vms.count > 0)
        return PROBLEM_ADD_ROW(
            list, node->has_backups ? PROBLEM_STRANDED_WITH_BACKUP : PROBLEM_STRANDED,
            &node->subject, node->vms.text, PROBLEM_NUMBER(node->vms.count), node->detail);
    return NULL;
}

/* A machine's report of a missing disk is kept for a minute, so it is outdated if the machine is
 * up. */
static bool lacks_disk(const struct problem_node *node)
{
    return node->missing_disk != NULL && node->liveness != PROBLEM_UP;
}

static bool is_out_of_power(const struct problem_node *node)
{
    return node->liveness == PROBLEM_DOWN && node->profile != NULL &&
           node->profile->wake.shutdown == PPN_SHUTDOWN_POWER && node->disk_key.words == NULL &&
           !lacks_disk(node);
}

static void evaluate_liveness(struct problem_list *list, const struct problem_pool *pool,
                              const struct problem_node *node)
{
    /* The VMs on a locked disk are intact, so a takeover would needlessly lose their last
     * writes. */
    bool locked = node->disk_key.words != NULL;
    struct problem *stranded =
        node->liveness >= PROBLEM_DOWN && !locked ? evaluate_stranded(list, pool, node) : NULL;
    if (stranded != NULL && node->orphans == 0)
        /* the problem would advise switching the machine on */
        stranded->implied = lacks_disk(node);
    if (stranded != NULL && is_out_of_power(node))
        /* the machine returns automatically, with the last writes of its VMs */
        stranded->implied = true;
    if (stranded != NULL && node->silent_since_cut && !lacks_disk(node)) {
        /* the network switch lost power too, so the machine could not report why */
        stranded->implied = true;
        PROBLEM_ADD(list, SILENT_SINCE_CUT, &node->subject, node->vms.text);
    }
    if (lacks_disk(node))
        PROBLEM_ADD(list, DISK_MISSING, &node->subject, node->missing_disk);
    if (node->liveness == PROBLEM_SUSPECT || node->liveness == PROBLEM_DOWN) {
        enum problem_row down = pool->operates ? PROBLEM_NODE_DOWN : PROBLEM_NODE_DOWN_UNSEEN;
        PROBLEM_ADD_ROW(list, node->liveness == PROBLEM_DOWN ? down : PROBLEM_NODE_SUSPECT,
                        &node->subject, node->state, node->detail)
            ->implied = locked || stranded != NULL || lacks_disk(node) || is_out_of_power(node);
    }
    if (node->liveness == PROBLEM_LEFT)
        PROBLEM_ADD(list, NODE_LEFT, &node->subject)->implied = locked || stranded != NULL;
    if (node->revocation_pending && node->liveness != PROBLEM_UP)
        PROBLEM_ADD(list, REVOCATION_PENDING, &node->subject);
    if (node->refuses_peers)
        PROBLEM_ADD(list, PEER_REFUSES, &node->subject, pool->interface,
                    PROBLEM_NUMBER(PPN_PORT_PEER));
}

/* This takes the place of the problems that would advise bringing the machine back. */
static void evaluate_replaced(struct problem_list *list, const struct problem_node *node)
{
    bool down = node->liveness >= PROBLEM_DOWN;
    if (down && node->replicated_vms.count > 0)
        PROBLEM_ADD(list, REPLACED_WITH_REPLICAS, &node->subject, node->successor, node->vms.text);
    else if (!down && node->vms.count > 0)
        PROBLEM_ADD(list, REPLACED_WITH_VMS, &node->subject, node->successor, node->vms.text);
    else
        PROBLEM_ADD(list, REPLACED, &node->subject, node->successor);

    /* Without this, the alert would report that the machine is back. */
    if (node->liveness == PROBLEM_DOWN)
        PROBLEM_ADD(list, NODE_DOWN_REPLACED, &node->subject, node->state, node->successor)
            ->implied = true;
}

static void evaluate_keys(struct problem_list *list, const struct problem_node *node)
{
    const struct problem_report *disk = &node->disk_key.unsealed, *unsealed = &node->unsealed;
    if (node->disk_key.words != NULL && node->disk_key.refused)
        problem_advise(
            PROBLEM_ADD(list, DISK_LOCKED_UNSEALED, &node->subject, disk->cause, disk->fix),
            &disk->advice);
    else if (node->disk_key.words != NULL)
        PROBLEM_ADD(list, DISK_LOCKED, &node->subject, node->disk_key.words, disk->cause);
    if (unsealed->cause != NULL)
        problem_advise(PROBLEM_ADD(list, UNSEALED, &node->subject, unsealed->cause, unsealed->fix),
                       &unsealed->advice);
    if (node->away)
        PROBLEM_ADD(list, AWAY, &node->subject, node->locked_vms.text);
}

static void evaluate_trust(struct problem_list *list, const struct problem_pool *pool,
                           const struct problem_node *node)
{
    char rights[PPN_RIGHTS_TEXT];
    bool operates = (node->rights & PPN_RIGHT_OPERATE) != 0;
    int64_t left_ms = node->lease_until_unix_ms - pool->now_unix_ms;
    if (node->doubted_vm != NULL && node->doubted_vm[0] != '\0')
        PROBLEM_ADD(list, VM_DOUBTED, &node->subject, node->doubted_vm);
    if (node->lease_until_unix_ms != 0 && left_ms <= (int64_t)LEASE_SHORT_DAYS * DAY_MS)
        PROBLEM_ADD(list, LEASE_ENDS, &node->subject, PROBLEM_SPAN(left_ms),
                    PROBLEM_NUMBER(node->lease_until_unix_ms));
    if (node->profile == NULL || node->profile->cloud[0] == '\0' ||
        (!operates && (node->rights & PPN_RIGHT_RENTED) != 0))
        return;
    ppn_rights_text((node->rights & ~(uint32_t)PPN_RIGHT_OPERATE) | PPN_RIGHT_RENTED, rights);
    PROBLEM_ADD_ROW(list, operates ? PROBLEM_LOOKS_RENTED_OPERATES : PROBLEM_LOOKS_RENTED,
                    &node->subject, node->profile->cloud, rights);
}

/* This includes machines that are down, because the disk may be the cause. */
static void evaluate_disks(struct problem_list *list, const struct problem_node *node)
{
    const struct ppn_load *load = node->load;
    /* A daemon whose disk fails exits within seconds, and says why in its load. */
    bool failed = load != NULL && load->disk_failed;
    if (failed && !node->subject.self)
        PROBLEM_ADD(list, DISK_FAILED, &node->subject)->implied = lacks_disk(node);
    if (node->health.failing == ALERT_BAD)
        PROBLEM_ADD(list, DISK_FAILING, &node->subject, node->health.failing_note,
                    PROBLEM_NUMBER(node->vms.count))
            ->implied = failed;
    bool is_full = node->subject.self && problem_find(list, "disk-low", NULL) != NULL;
    bool down = node->liveness >= PROBLEM_DOWN; /* no one can free up space there now */
    if (node->health.full == ALERT_BAD)
        PROBLEM_ADD(list, DISK_NEARLY_FULL, &node->subject, node->health.full_note)->implied =
            is_full || down;
    if (!down && load != NULL && node->profile != NULL &&
        ppn_thin_space_is_low(node->profile->disk_total_bytes, load->disk_free_bytes,
                              load->space.bytes[PPN_SPACE_THIN]))
        PROBLEM_ADD(list, THIN_SPACE_LOW, &node->subject);
    /* A VM that leaves the trash reserves its disk again, and other programs may fill the disk. */
    if (!down && load != NULL && load->vm_count > 0 && load->disk_free_bytes == 0) {
        /* PPN never deletes a superseded disk early, so a person must decide. */
        bool old_disk = load->space.bytes[PPN_SPACE_SUPERSEDED] > 0;
        PROBLEM_ADD_ROW(list, old_disk ? PROBLEM_DISK_PROMISED_OLD_DISK : PROBLEM_DISK_PROMISED,
                        &node->subject);
    }

    if (load != NULL)
        problem_explain_space(list, node->subject.name, &load->space);
}

static void evaluate_images(struct problem_list *list, const struct problem_node *node)
{
    uint8_t prefix[sizeof(uint32_t)];
    char hex[(2 * sizeof(prefix)) + 1];
    struct ppn_writer writer = ppn_writer(prefix, sizeof(prefix));
    if (node->liveness >= PROBLEM_DOWN || node->load == NULL || node->load->damaged_image == 0)
        return;

    ppn_write_u32(&writer, node->load->damaged_image);
    ppn_hex(prefix, sizeof(prefix), hex);
    PROBLEM_ADD(list, IMAGE_DAMAGED, &node->subject, hex);
}

static void evaluate_software(struct problem_list *list, const struct problem_pool *pool,
                              const struct problem_node *node)
{
    const struct ppn_profile *profile = node->profile;
    if (node->has_newer_list)
        PROBLEM_ADD(list, NEWER_VERSION, &node->subject);
    if (profile == NULL)
        return;
    bool newer = node->version_order > 0, on_os = profile->os_packages_day != 0;
    enum problem_row on_debian = newer ? PROBLEM_NEWER_MEMBER : PROBLEM_OLDER_MEMBER;
    if (ppn_is_too_old(profile))
        PROBLEM_ADD_ROW(list, on_os ? PROBLEM_TOO_OLD_OS : PROBLEM_TOO_OLD, &node->subject,
                        profile->version, node->vms.count > 0 ? node->vms.text : NULL)
            ->implied = node->liveness >= PROBLEM_DOWN; /* nobody can upgrade it now */
    else if (node->version_order != 0)
        PROBLEM_ADD_ROW(list, (newer ? pool->on_os : on_os) ? PROBLEM_OLDER_OS : on_debian,
                        &node->subject, profile->version, pool->version)
            ->implied = node->has_newer_list;
    if (node->liveness >= PROBLEM_DOWN)
        return;
    int64_t days = pool->now_unix_ms / DAY_MS - profile->os_packages_day;
    if (on_os && days > RELEASE_OLD_DAYS)
        PROBLEM_ADD(list, OLD_RELEASE, &node->subject, PROBLEM_NUMBER(days));
    if (node->security_updates > 0)
        PROBLEM_ADD(list, SECURITY_UPDATES, &node->subject, PROBLEM_NUMBER(node->security_updates));
}

static void evaluate_battery(struct problem_list *list, const struct problem_node *node)
{
    const struct ppn_load *load = node->load;
    if (is_out_of_power(node) && node->successor == NULL)
        PROBLEM_ADD_ROW(list, node->vms.count > 0 ? PROBLEM_OUT_OF_POWER_VMS : PROBLEM_OUT_OF_POWER,
                        &node->subject, node->vms.count > 0 ? node->vms.text : NULL)
            ->level = ALERT_MAINS_LOW;
    if (node->liveness >= PROBLEM_DOWN || load == NULL || load->power != PPN_POWER_BATTERY)
        return;
    const char *percent =
        load->battery_percent <= 100 ? PROBLEM_NUMBER(load->battery_percent) : NULL;
    if (load->battery_low) {
        struct problem *low = PROBLEM_ADD(list, MAINS_FAILED_LOW, &node->subject, percent);
        low->level = ALERT_MAINS_LOW;
        low->implied = node->subject.self; /* this machine already has the problem battery-low */
    } else {
        PROBLEM_ADD(list, MAINS_FAILED, &node->subject, percent,
                    load->battery_minutes > 0 ? PROBLEM_NUMBER(load->battery_minutes) : NULL);
    }
    if (load->vm_count > 0)
        PROBLEM_ADD(list, VMS_ON_BATTERY, &node->subject, PROBLEM_NUMBER(load->vm_count), percent)
            ->implied = true;
}

/* A machine that does not answer cannot report that a problem is over. */
static uint64_t unknown_of(const struct problem_node *node)
{
    bool up = node->liveness == PROBLEM_UP;
    const struct alert_health *health = &node->health;
    uint64_t unknown = 0;
    if (node->liveness == PROBLEM_SUSPECT)
        unknown |= PROBLEM_UNKNOWN(SILENT);
    if ((!up || node->load == NULL) && !is_out_of_power(node))
        unknown |= PROBLEM_UNKNOWN(MAINS);
    if (!up || node->load == NULL)
        unknown |= PROBLEM_UNKNOWN(IMAGE);
    if (!up && !node->away)
        unknown |= PROBLEM_UNKNOWN(AWAY);
    if (!up && node->disk_key.words == NULL)
        unknown |= PROBLEM_UNKNOWN(DISK_LOCKED);
    if (node->sealing_unknown && node->unsealed.cause == NULL)
        unknown |= PROBLEM_UNKNOWN(UNSEALED);
    if (health->full != ALERT_BAD && (!up || health->full == ALERT_UNKNOWN))
        unknown |= PROBLEM_UNKNOWN(DISK_FULL);
    if (health->failing != ALERT_BAD && (!up || health->failing == ALERT_UNKNOWN) &&
        (node->load == NULL || !node->load->disk_failed) && !lacks_disk(node))
        unknown |= PROBLEM_UNKNOWN(DISK_FAILING);
    if (!up || health->heat.verdict == ALERT_UNKNOWN)
        unknown |= PROBLEM_UNKNOWN(HEAT);
    if (!up || health->battery.verdict == ALERT_UNKNOWN)
        unknown |= health->battery.verdict != ALERT_BAD ? PROBLEM_UNKNOWN(BATTERY_WORN) : 0;
    if (!up || health->wear.verdict == ALERT_UNKNOWN)
        unknown |= health->wear.verdict != ALERT_BAD ? PROBLEM_UNKNOWN(DISK_WORN) : 0;
    if (health->missing.verdict != ALERT_BAD && node->vanished == NULL &&
        (!up || health->missing.verdict == ALERT_UNKNOWN))
        unknown |= PROBLEM_UNKNOWN(VM_MISSING);
    return unknown;
}

static void evaluate_zone(struct problem_list *list, struct problem_pool *pool,
                          const struct problem_node *node)
{
    const struct ppn_profile *profile = node->profile;
    if (profile == NULL || node->liveness >= PROBLEM_DOWN)
        return;
    pool->zone.matters |= !ppn_all_zero(profile->os_release.bytes, PPN_IMAGE_TAG_SIZE);
    if (pool->zone.name != NULL && (profile->features & PPN_FEATURE_TIME_ZONE) == 0)
        PROBLEM_ADD(list, TIME_ZONE_IGNORED, &node->subject, pool->zone.name);
}

void problem_evaluate_node(struct problem_list *list, struct problem_pool *pool,
                           const struct problem_node *node)
{
    if (node->successor != NULL)
        evaluate_replaced(list, node);
    else
        evaluate_liveness(list, pool, node);
    evaluate_keys(list, node);
    evaluate_trust(list, pool, node);
    evaluate_disks(list, node);
    evaluate_images(list, node);
    if (node->liveness < PROBLEM_DOWN && node->load != NULL &&
        node->load->router == PPN_ROUTER_UNKNOWN)
        PROBLEM_ADD(list, ROUTER_UNKNOWN, &node->subject);
    problem_evaluate_missing_vms(list, node);
    problem_evaluate_wear(list, &node->subject, &node->health, node->liveness == PROBLEM_UP);
    evaluate_software(list, pool, node);
    evaluate_zone(list, pool, node);
    evaluate_battery(list, node);
    problem_note_evaluated(list, &node->subject, unknown_of(node));
    if (node->liveness < PROBLEM_DOWN && node->profile != NULL) {
        pool->machines_up += ppn_arch_runs_vms(node->profile->arch);
        pool->machines_with_kvm += node->profile->kvm >= PPN_KVM_FAST;
    }
}
