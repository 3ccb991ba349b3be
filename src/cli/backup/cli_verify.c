// SPDX-License-Identifier: ISC
#include "cli/backup/cli_verify.h"

#include "cli/backup/backup_match.h"
#include "cli/backup/cli_protection.h"
#include "cli/backup/cli_schedule.h"
#include "cli/common/cli_advice.h"
#include "lib/base/json.h"
#include "lib/input/size.h"

#define DESTINATIONS "/v1/backup-places"

enum { TARGET_TEXT = 128, LIMIT_MIN = 1024 * 1024 };

static bool is_chosen(const json_t *destination, const char *only)
{
    return only[0] == '\0' || ppn_json_is(destination, "location", only);
}

static int refuse(struct cli *cli, enum ppn_error error, const char *text)
{
    struct ppn_failure failure;

    (void)ppn_fail_with(&failure, error, PPN_NEXT(LIST_BACKUPS), "%s; see {next}", text);
    return cli_admin_failed(cli, error, &failure);
}

/* Returns a new array of the chosen destinations. If it is empty, *code is set. */
static json_t *chosen_destinations(struct cli *cli, const char *only, int *code)
{
    json_auto_t *answer = cli_call(cli, API_GET, DESTINATIONS, NULL, NULL, code);
    json_t *all = json_object_get(answer, "places"), *chosen = json_array();

    for (size_t i = 0; i < json_array_size(all); i++)
        if (is_chosen(json_array_get(all, i), only))
            (void)json_array_append(chosen, json_array_get(all, i));

    if (*code == CLI_OK && json_array_size(chosen) == 0)
        *code = refuse(cli, PPN_ERROR_NOT_FOUND, "the pool has no backup destination");
    return chosen;
}

static const char *target_of(const json_t *destination, const char *action, const char *vm,
                             char target[static TARGET_TEXT])
{
    (void)snprintf(target, TARGET_TEXT, DESTINATIONS "/%.16s/%s%.36s", cli_text(destination, "key"),
                   action, vm);
    return target;
}

/* ---- showing ---- */

static void print_verification(const struct cli *cli, const json_t *state)
{
    int64_t verified_ms = cli_number(state, "verified_unix_ms", 0);
    int64_t limit = cli_number(state, "limit_bytes", -1);
    long long weeks = cli_number(state, "rotation_weeks", 0);
    char when[CLI_TEXT_MAX], size[CLI_TEXT_MAX], total[CLI_TEXT_MAX];

    cli_when_text(verified_ms, when);
    cli_size_text((uint64_t)cli_number(state, "read_bytes", 0), size);
    cli_size_text((uint64_t)cli_number(state, "total_bytes", 0), total);
    if (verified_ms != 0)
        cli_fact(cli, "verified", CLI_PLAIN, "%s, %s of %s", when, size, total);
    else
        cli_fact(cli, "verified", CLI_PLAIN, "not yet");

    cli_size_text((uint64_t)(limit > 0 ? limit : 0), size);
    if (limit == 0)
        cli_fact(cli, "limit", CLI_YELLOW, "weekly verification is off");
    else if (limit > 0)
        cli_fact(cli, "limit", CLI_PLAIN, "%s a week", size);
    if (weeks > 1)
        cli_fact(cli, "rotation", CLI_PLAIN, "everything is read in %lld weeks", weeks);

    long long affected =
        cli_number(state, "damaged_backups", 0) + cli_number(state, "lost_backups", 0);
    cli_when_text(cli_number(state, "damage_unix_ms", 0), when);
    if (cli_number(state, "damage_unix_ms", 0) != 0)
        cli_fact(cli, "damage", affected > 0 ? CLI_RED : CLI_PLAIN,
                 "last found %s; files repaired: %lld, backups affected: %lld", when,
                 (long long)cli_number(state, "repaired_files", 0), affected);
    if (cli_flag(state, "suspect"))
        cli_fact(cli, "suspect", CLI_RED,
                 "a job found damage, and the backups have not been checked yet");
    if (cli_text(state, "note")[0] != '\0')
        cli_fact(cli, "problem", CLI_RED, "%s", cli_text(state, "note"));
}

static void print_loss(const struct cli *cli, const json_t *destination)
{
    const json_t *loss = json_object_get(destination, "loss");
    const char *as_of = cli_text(loss, "as_of");
    if (loss == NULL)
        return;

    cli_fact(cli, "missing", CLI_RED, "%s%s%s",
             cli_flag(loss, "vanished") ? "the whole repository"
                                        : "backups that PPN did not expire",
             as_of[0] != '\0' ? "; if the bucket keeps versions, use --as-of " : "", as_of);
}

void cli_verify_print(const struct cli *cli, const json_t *destinations, const char *only)
{
    for (size_t i = 0; i < json_array_size(destinations); i++) {
        const json_t *destination = json_array_get(destinations, i);
        const json_t *deletions = json_object_get(destination, "deletions");
        if (!is_chosen(destination, only) || deletions == NULL)
            continue;

        (void)putchar('\n');
        cli_fact(cli, "location", CLI_PLAIN, "%s", cli_text(destination, "location"));
        cli_protection_print(cli, json_object_get(destination, "protection"));
        print_verification(cli, json_object_get(destination, "verification"));
        print_loss(cli, destination);
        if (json_is_false(json_object_get(destination, "may_expire")))
            cli_fact(cli, "retention", CLI_PLAIN, "needs a stronger key: ppn backups --expire");

        for (size_t k = 0; k < json_array_size(deletions); k++) {
            char due[CLI_TEXT_MAX];
            cli_when_text(cli_number(json_array_get(deletions, k), "due_unix_ms", 0), due);
            cli_fact(cli, "deleting", CLI_YELLOW, "all backups of %s, from %s",
                     cli_text(json_array_get(deletions, k), "name"), due);
        }
    }
}

/* ---- verifying ---- */

int cli_verify_run(struct cli *cli, const struct cli_task *task, const char *only, bool share)
{
    int code = CLI_OK;
    json_auto_t *destinations = chosen_destinations(cli, only, &code);
    char target[TARGET_TEXT];

    for (size_t i = 0; i < json_array_size(destinations); i++) {
        int one = cli_task_run(cli, task,
                               target_of(json_array_get(destinations, i), "verify", "", target),
                               json_pack("{s:b}", "share", share), NULL);
        code = code != CLI_OK ? code : one;
    }
    return code;
}

/* Returns NULL if the text is not a limit. */
static json_t *limit_body(const char *limit)
{
    struct ppn_failure ignored;
    uint64_t bytes = 0;

    if (strcmp(limit, "default") == 0)
        return json_object();
    if (strcmp(limit, "unlimited") == 0)
        return json_pack("{s:n}", "limit_bytes");
    if (strcmp(limit, "off") != 0 &&
        (input_size(limit, &bytes, &ignored) != PPN_OK || bytes < LIMIT_MIN || bytes > INT64_MAX))
        return NULL;
    return json_pack("{s:I}", "limit_bytes", (json_int_t)bytes);
}

int cli_verify_set_limit(struct cli *cli, const char *only, const char *limit)
{
    json_auto_t *body = limit_body(limit);
    char target[TARGET_TEXT];
    int code = CLI_OK;
    if (body == NULL)
        return cli_usage(cli, "--verify-limit needs a size of at least 1M, such as 5G, or one of "
                              "unlimited, off and default");

    json_auto_t *destinations = chosen_destinations(cli, only, &code);
    if (json_array_size(destinations) > 1)
        return cli_usage(cli, "each destination has its own limit; choose one with --from");
    if (code == CLI_OK)
        code = cli_simple(cli, API_POST,
                          target_of(json_array_get(destinations, 0), "verify-limit", "", target),
                          json_incref(body), NULL);

    json_auto_t *changed =
        code == CLI_OK && !cli->json ? chosen_destinations(cli, only, &code) : NULL;
    cli_verify_print(cli, changed, only);
    return code;
}

/* ---- deleting ---- */

/* Adds "backups" to each destination. */
static int list_all(struct cli *cli, const json_t *destinations)
{
    for (size_t i = 0; i < json_array_size(destinations); i++) {
        json_t *destination = json_array_get(destinations, i);
        struct api_client_failure failure;
        char *text = NULL;
        if (cli_repository_list(cli, cli_text(destination, "location"), &text, &failure) != PPN_OK)
            return cli_failed(cli, &failure);

        (void)json_object_update_new(destination, json_loads(text, 0, NULL));
        free(text);
    }
    return CLI_OK;
}

/* Sets `owners` to the IDs that `vm` refers to in these destinations. Each ID maps to whether that
 * VM counts as being in use. */
static int find_owners(struct cli *cli, const json_t *destinations, const char *vm, json_t *owners)
{
    int code = CLI_OK;
    json_auto_t *pool = cli_call(cli, API_GET, "/v1/vms", NULL, NULL, &code);
    json_auto_t *backups = json_array();
    const json_t *vms = json_object_get(pool, "vms");

    for (size_t i = 0; i < json_array_size(destinations); i++)
        (void)json_array_extend(backups,
                                json_object_get(json_array_get(destinations, i), "backups"));

    json_auto_t *ids = backup_match_owners((struct backup_lists){vms, backups}, vm);
    for (size_t i = 0; i < json_array_size(backups); i++) {
        const json_t *backup = json_array_get(backups, i);
        const char *id = cli_text(backup, "vm");
        if (backup_match_is_of(backup, ids) && json_object_get(owners, id) == NULL)
            (void)ppn_json_put(owners, id, json_boolean(ppn_json_item(vms, "id", id) != NULL));
    }

    /* The name of a VM in the pool never stands for a VM that may still run in another pool. */
    size_t named;
    (void)backup_match_vm(vms, vm, &named);
    for (size_t i = 0; named > 0 && i < json_array_size(backups); i++) {
        const json_t *backup = json_array_get(backups, i);
        const char *id = cli_text(backup, "vm");
        if (!cli_flag(backup, "this_pool") && !backup_match_is_inherited(backup) &&
            json_is_false(json_object_get(owners, id)))
            (void)ppn_json_put(owners, id, json_true());
    }
    return code;
}

/* Finds the one removed VM among the owners. Names are reused, so there may be several. */
static int find_removed(struct cli *cli, json_t *owners, const char **id)
{
    const char *found;
    json_t *in_pool;

    json_object_foreach(owners, found, in_pool)
    {
        if (json_is_true(in_pool))
            continue;
        if (**id != '\0')
            return cli_usage(
                cli, "several removed VMs had this name; give an ID, such as %.36s or %.36s", *id,
                found);
        *id = found;
    }

    if (**id != '\0')
        return CLI_OK;
    return json_object_size(owners) > 0
               ? refuse(cli, PPN_ERROR_CONFLICT,
                        "this VM is still in the pool, and only the backups of a removed VM can "
                        "be deleted")
               : refuse(cli, PPN_ERROR_NOT_FOUND, "there are no backups of this VM");
}

/* Whether all backups of the VM with this ID are from before a restore. */
static bool was_restored(const json_t *destinations, const char *id)
{
    for (size_t i = 0; i < json_array_size(destinations); i++) {
        const json_t *backups = json_object_get(json_array_get(destinations, i), "backups");
        for (size_t k = 0; k < json_array_size(backups); k++) {
            const json_t *backup = json_array_get(backups, k);
            if (ppn_json_is(backup, "vm", id) && !backup_match_is_inherited(backup))
                return false;
        }
    }
    return true;
}

int cli_backups_delete(struct cli *cli, const char *only, const char *vm, bool yes)
{
    int code = CLI_OK;
    json_auto_t *destinations = chosen_destinations(cli, only, &code);
    char target[TARGET_TEXT];
    json_auto_t *owners = json_object();
    const char *id = "";

    if (code == CLI_OK)
        code = list_all(cli, destinations);
    if (code == CLI_OK)
        code = find_owners(cli, destinations, vm, owners);
    if (code == CLI_OK)
        code = find_removed(cli, owners, &id);
    bool restored = was_restored(destinations, id);
    if (code == CLI_OK)
        code = cli_confirm(cli, yes, "Delete all backups of %s %.64s%s from %s in seven days?",
                           restored ? "the VM" : "the removed VM", vm,
                           restored ? " that were made before its restore" : "",
                           only[0] != '\0' ? only : "every destination");

    for (size_t i = 0; code == CLI_OK && i < json_array_size(destinations); i++) {
        const json_t *destination = json_array_get(destinations, i);
        if (ppn_json_item(json_object_get(destination, "backups"), "vm", id) != NULL)
            code = cli_simple(cli, API_POST, target_of(destination, "deletions/", id, target), NULL,
                              NULL);
    }

    if (code == CLI_OK && !cli->json)
        cli_advise(cli, stdout, PPN_NEXT(CANCEL_BACKUP_DELETION, vm),
                   "The backups will be deleted after seven days. To keep them: {next}");
    return code;
}

/* A deletion records only the VM's last name. Any other name is found in the backups, which are
 * read only if necessary, because the destination may be unreachable. */
static int find_pending_deletion(struct cli *cli, const json_t *destinations, const char *vm,
                                 json_t *owners)
{
    json_auto_t *affected = json_array();

    for (size_t i = 0; i < json_array_size(destinations); i++) {
        const json_t *deletions = json_object_get(json_array_get(destinations, i), "deletions");
        for (size_t k = 0; k < json_array_size(deletions); k++) {
            const json_t *deletion = json_array_get(deletions, k);
            if (ppn_json_is(deletion, "name", vm) || ppn_json_is(deletion, "vm", vm))
                (void)ppn_json_put(owners, cli_text(deletion, "vm"), json_false());
        }
        if (json_array_size(deletions) > 0)
            (void)json_array_append(affected, json_array_get(destinations, i));
    }
    if (json_object_size(owners) > 0 || json_array_size(affected) == 0)
        return CLI_OK;

    int code = list_all(cli, affected);
    return code == CLI_OK ? find_owners(cli, affected, vm, owners) : code;
}

int cli_backups_keep(struct cli *cli, const char *only, const char *vm)
{
    int code = CLI_OK;
    json_auto_t *destinations = chosen_destinations(cli, only, &code);
    char target[TARGET_TEXT];
    json_auto_t *owners = json_object();
    bool found = false;

    if (code == CLI_OK)
        code = find_pending_deletion(cli, destinations, vm, owners);
    for (size_t i = 0; i < json_array_size(destinations); i++) {
        const json_t *destination = json_array_get(destinations, i);
        const json_t *deletions = json_object_get(destination, "deletions");
        for (size_t k = 0; code == CLI_OK && k < json_array_size(deletions); k++) {
            const json_t *deletion = json_array_get(deletions, k);
            if (json_object_get(owners, cli_text(deletion, "vm")) == NULL)
                continue;

            found = true;
            code = cli_simple(
                cli, API_DELETE,
                target_of(destination, "deletions/", cli_text(deletion, "vm"), target), NULL, NULL);
        }
    }

    if (code == CLI_OK && !found)
        return refuse(cli, PPN_ERROR_NOT_FOUND, "no deletion of this VM's backups is pending");
    if (code == CLI_OK && !cli->json)
        (void)puts("The deletion is cancelled, and the backups are kept.");
    return code;
}

/* ---- lost backups ---- */

int cli_backups_dismiss_loss(struct cli *cli, const char *only)
{
    int code = CLI_OK;
    json_auto_t *destinations = chosen_destinations(cli, only, &code);
    char target[TARGET_TEXT];
    bool found = false;

    for (size_t i = 0; code == CLI_OK && i < json_array_size(destinations); i++) {
        const json_t *destination = json_array_get(destinations, i);
        if (json_object_get(destination, "loss") == NULL)
            continue;

        found = true;
        code = cli_simple(cli, API_DELETE, target_of(destination, "loss", "", target), NULL, NULL);
    }

    if (code == CLI_OK && !found)
        return refuse(cli, PPN_ERROR_NOT_FOUND, "no loss of backups is reported");
    if (code == CLI_OK && !cli->json)
        (void)puts("The loss is dismissed.");
    return code;
}
