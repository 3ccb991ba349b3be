// SPDX-License-Identifier: ISC
/* What each member reports about the backups' secrets, and what follows from these reports. */

#include "lib/base/json.h"
#include "lib/base/step.h"
#include "lib/model/features.h"
#include "node/keys/keys.h"
#include "services/backup/secrets/secrets.h"
#include "services/backup/secrets/secrets_state.h"
#include "services/backup/state/folder_host.h"

#define PREFIX "backup-secrets/"

enum { REPORT_VERSION = 1, NAME_DIGITS = 16, NAME_TEXT = sizeof(PREFIX) + NAME_DIGITS };

/* ---- reports ---- */

static const char *name_of(const struct ppn_node_id *member, char name[static NAME_TEXT])
{
    (void)ppn_text_copy(name, NAME_TEXT, PREFIX);
    ppn_hex(member->bytes, NAME_DIGITS / 2, name + strlen(PREFIX));
    return name;
}

void secrets_report_own(const struct node_secrets *secrets)
{
    const struct secrets_report *own = &secrets->own;
    struct node_shared *shared = secrets->backups->shared;
    char name[NAME_TEXT];
    json_auto_t *value =
        json_pack("{s:i, s:i, s:i, s:b, s:b}", "version", REPORT_VERSION, "keys", (int)own->keys,
                  "disk", (int)own->disk, "trial", own->trial, "waits", own->waits);

    name_of(&secrets->backups->flows->pool->identity.id, name);
    if (value != NULL && node_shared_is_written(shared, name) &&
        !json_equal(value, node_shared_get(shared, name)))
        (void)!node_shared_set(shared, name, value, NODE_SHARED_PRIVATE, NULL, NULL,
                               &(struct ppn_failure){});
}

/* Returns false if the member has made no report, which then reads as ready. */
static bool read_report(const struct node_secrets *secrets, const struct ppn_node_id *member,
                        struct secrets_report *report)
{
    char name[NAME_TEXT];
    if (ppn_node_id_equal(member, &secrets->backups->flows->pool->identity.id)) {
        *report = secrets->own;
        return true;
    }

    const json_t *value = node_shared_get(secrets->backups->shared, name_of(member, name));
    uint64_t keys = ppn_json_count(value, "keys"), disk = ppn_json_count(value, "disk");
    *report = (struct secrets_report){
        .keys = keys <= SECRETS_NO_RUNTIME ? (enum secrets_keys)keys : SECRETS_LOCKED,
        .disk = disk <= SECRETS_STUCK ? (enum secrets_disk)disk : SECRETS_STUCK,
        .trial = json_is_true(json_object_get(value, "trial")),
        .waits = json_is_true(json_object_get(value, "waits"))};
    return value != NULL;
}

/* ---- locked members ---- */

/* These texts fit into the note of a failed backup. */
enum ppn_error secrets_explain(const struct node_pool *pool, const struct ppn_node_id *member,
                               enum secrets_keys keys, struct ppn_failure *failure)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *name = node_member_name(pool, member, scratch);

    if (keys == SECRETS_SWAP)
        return ppn_fail_with(
            failure, PPN_ERROR_UNREACHABLE, PPN_NEXT(ENCRYPT_SWAP, name),
            "%s opens no backup while its swap is not encrypted. Run there: {next}", name);
    if (keys == SECRETS_NO_RUNTIME)
        return ppn_fail(failure, PPN_ERROR_UNREACHABLE,
                        "%s opens no backup until its setting runtime-dir names a folder in memory",
                        name);
    if (keys == SECRETS_AWAY)
        return ppn_fail_with(
            failure, PPN_ERROR_UNREACHABLE,
            PPN_NEXT_OR(PPN_STEP(UNLOCK, name), PPN_STEP(UNLOCK_PHRASE, name)),
            "%s is locked, because it is on another network. On another machine, use: {next}",
            name);
    return ppn_fail_with(failure, PPN_ERROR_UNREACHABLE, PPN_NEXT(UNLOCK_PHRASE, name),
                         "%s is locked. Switch on another machine, or use this there: {next}",
                         name);
}

enum ppn_error node_secrets_check_member(const struct restic_repository *repo,
                                         const struct ppn_node_id *member,
                                         struct ppn_failure *failure)
{
    struct secrets_report report;
    if (repo->encrypted_by == NULL)
        return PPN_OK;

    const struct node_pool *pool = repo->encrypted_by->backups->flows->pool;
    (void)read_report(repo->encrypted_by, member, &report);
    bool opens =
        ppn_node_id_equal(member, &pool->identity.id) && !restic_repository_is_locked(repo);
    return opens || report.keys == SECRETS_READY
               ? PPN_OK
               : secrets_explain(pool, member, report.keys, failure);
}

enum ppn_error node_secrets_check_home(const struct restic_repository *repo,
                                       const struct ppn_node_id *member,
                                       struct ppn_failure *failure)
{
    if (repo->encrypted_by == NULL)
        return PPN_OK;

    const struct node_flows *flows = repo->encrypted_by->backups->flows;
    if (ppn_node_id_equal(member, &flows->pool->identity.id) ||
        !node_keys_public(flows->keys, NULL) || node_keys_at_home(flows->keys, member))
        return PPN_OK;

    if (node_keys_away(flows->keys, member))
        return secrets_explain(flows->pool, member, SECRETS_AWAY, failure);
    return ppn_fail(failure, PPN_ERROR_UNREACHABLE,
                    "the machine that asks " KEYS_NOT_HOME_YET "; try again in a moment");
}

/* ---- obstacles ---- */

bool secrets_is_runner(const struct node_pool *pool, const struct restic_repository *repo,
                       const struct ppn_node_id *member)
{
    struct node_member host;

    /* A folder whose machine has left is nobody's in particular. */
    if (node_repository_host(pool, repo, &host) && node_shared_trusted(pool, &host.id))
        return ppn_node_id_equal(member, &host.id);
    return node_shared_trusted(pool, member);
}

/* A member that is not trusted makes no report. It never receives the setting, so its rollback does
 * no harm. */
static enum backup_secrets_obstacle obstacle_of(const struct node_secrets *secrets,
                                                const struct restic_repository *repo,
                                                const struct ppn_node_id *member)
{
    const struct node_pool *pool = secrets->backups->flows->pool;
    struct secrets_report report;
    struct ppn_profile profile;

    if (!ppn_node_id_equal(member, &pool->identity.id) &&
        node_profile_by_id(pool, member, &profile) &&
        (profile.features & PPN_FEATURE_BACKUP_SECRETS) == 0)
        return BACKUP_SECRETS_OLD;
    if (!node_shared_trusted(pool, member))
        return BACKUP_SECRETS_NO_OBSTACLE;
    if (!read_report(secrets, member, &report))
        return BACKUP_SECRETS_OFF;
    if (report.trial)
        return BACKUP_SECRETS_TRIAL;
    if (!secrets_is_runner(pool, repo, member))
        return BACKUP_SECRETS_NO_OBSTACLE;
    return report.keys == SECRETS_SWAP         ? BACKUP_SECRETS_SWAP
           : report.keys == SECRETS_NO_RUNTIME ? BACKUP_SECRETS_NO_RUNTIME
                                               : BACKUP_SECRETS_NO_OBSTACLE;
}

enum backup_secrets_obstacle secrets_obstacle(const struct node_secrets *secrets,
                                              const struct restic_repository *repo,
                                              struct ppn_node_id *member)
{
    struct node_member one;

    for (uint32_t cursor = 0; node_member_next(secrets->backups->flows->pool, &cursor, &one);) {
        enum backup_secrets_obstacle obstacle = obstacle_of(secrets, repo, &one.id);
        *member = one.id;
        if (obstacle != BACKUP_SECRETS_NO_OBSTACLE)
            return obstacle;
    }
    return BACKUP_SECRETS_NO_OBSTACLE;
}

bool secrets_all_are_ready(const struct node_secrets *secrets)
{
    const struct node_flows *flows = secrets->backups->flows;
    struct secrets_report report;
    struct node_member one;

    for (uint32_t cursor = 0; node_member_next(flows->pool, &cursor, &one);)
        if (node_shared_trusted(flows->pool, &one.id) && read_report(secrets, &one.id, &report) &&
            (report.keys != SECRETS_READY || node_keys_away(flows->keys, &one.id)))
            return false;
    return true;
}

static enum backup_secrets_obstacle exposure_of(const struct node_secrets *secrets, bool has_clear,
                                                const struct ppn_node_id *member)
{
    const struct node_pool *pool = secrets->backups->flows->pool;
    struct secrets_report report;
    if (!node_shared_trusted(pool, member) || !read_report(secrets, member, &report))
        return BACKUP_SECRETS_NO_OBSTACLE;

    if (report.disk == SECRETS_STUCK)
        return BACKUP_SECRETS_UNERASED;
    if (!ppn_node_id_equal(member, &pool->identity.id) && !node_member_may_hear(pool, member))
        return report.disk == SECRETS_CLEAR || has_clear ? BACKUP_SECRETS_OFF
                                                         : BACKUP_SECRETS_NO_OBSTACLE;
    return report.waits && has_clear ? BACKUP_SECRETS_NO_KEY : BACKUP_SECRETS_NO_OBSTACLE;
}

enum backup_secrets_obstacle node_secrets_exposure(const struct node_backups *backups,
                                                   struct ppn_node_id *member)
{
    enum backup_secrets_obstacle obstacle = BACKUP_SECRETS_NO_OBSTACLE;
    bool has_any = false, has_clear = false;
    struct node_shared_entry entry;
    struct restic_repository repo;
    struct node_member one;
    if (!node_keys_public(backups->flows->keys, NULL))
        return obstacle;

    for (uint32_t cursor = 0; obstacle == BACKUP_SECRETS_NO_OBSTACLE &&
                              secrets_next(backups->shared, &cursor, &entry);) {
        has_any = true;
        if (secrets_are_clear(entry.value) && restic_repository_read(entry.value, &repo)) {
            has_clear = true;
            obstacle = secrets_obstacle(backups->secrets, &repo, member);
        }
    }
    explicit_bzero(&repo, sizeof(repo));

    for (uint32_t cursor = 0; has_any && obstacle == BACKUP_SECRETS_NO_OBSTACLE &&
                              node_member_next(backups->flows->pool, &cursor, &one);) {
        obstacle = exposure_of(backups->secrets, has_clear, &one.id);
        *member = one.id;
    }
    return obstacle;
}
