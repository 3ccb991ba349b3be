// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "cli/backup/backup_match.h"
#include "cli/backup/cli_files.h"
#include "cli/backup/cli_pool_restore.h"
#include "cli/backup/cli_schedule.h"
#include "cli/common/cli_advice.h"
#include "cli/vm/cli_fields.h"
#include "cli/vm/cli_publish.h"
#include "cli/vm/clone_link.h"
#include "lib/base/json.h"

#define AT_RULE                                                                                    \
    "--at takes 2026-01-31, \"2026-01-31 14:00\", or the ID of a backup; see ppn backups"

struct restore {
    struct cli *cli;
    struct cli_task task;
    struct cli_repository repo;
    char location[RESTIC_LOCATION_MAX + 1];
    bool accept_damage;
    bool all, in_place, dry_run;
    json_t *request; /* with --all: the body of POST /v1/pool-restores */
    struct backup_limit at;
    json_t *body;
    const json_t *backups; /* oldest first */
    json_t *vms;           /* the VMs that the pool has now */
};

/* ---- choosing ---- */

static int64_t time_of(const json_t *backup)
{
    return cli_number(backup, "time_unix_ms", 0);
}

/* Finds the pool's VM whose `key` has this value. A "by_id_only" VM never matches by name. */
static const json_t *vm_with(const struct restore *restore, const char *key, const char *value)
{
    for (size_t i = 0; i < json_array_size(restore->vms); i++) {
        const json_t *vm = json_array_get(restore->vms, i);
        if (ppn_json_is(vm, key, value) &&
            (strcmp(key, "name") != 0 || !cli_flag(vm, "by_id_only")))
            return vm;
    }
    return NULL;
}

static int none_found(const struct restore *restore, const char *what)
{
    struct ppn_failure failure;
    bool limited = restore->at.id[0] != '\0' || restore->at.until_ms < INT64_MAX;
    (void)ppn_fail(&failure, PPN_ERROR_NOT_FOUND, "%s has no backup of %.64s%s; see ppn backups",
                   restore->location, what, limited ? " that matches --at" : "");
    return cli_admin_failed(restore->cli, failure.code, &failure);
}

/* Sets *vm to the pool's VM with this name or ID, or to NULL. */
static int find_vm(const struct restore *restore, const char *text, const json_t **vm)
{
    size_t count;
    *vm = backup_match_vm(restore->vms, text, &count);
    return count <= 1 ? CLI_OK
                      : cli_fail(restore->cli, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_VM_IDS),
                                 "several VMs are named %s; use the ID that {next} shows", text);
}

/* Tells the user if the backup does not belong to the VM that has the name now. */
static int choose(const struct restore *restore, const char *text, const json_t **backup)
{
    const json_t *vm;
    int code = find_vm(restore, text, &vm);
    if (code != CLI_OK)
        return code;

    *backup = backup_match_choose((struct backup_lists){restore->vms, restore->backups}, text,
                                  restore->at);
    if (*backup == NULL)
        return none_found(restore, text);

    const json_t *owner = vm_with(restore, "id", backup_match_owner(*backup));
    if (owner == NULL && vm != NULL)
        (void)fprintf(stderr, "This is a backup of an earlier VM named %s, which was removed.\n",
                      text);
    else if (owner != NULL && !ppn_json_is(owner, "name", cli_text(*backup, "name")))
        (void)fprintf(stderr, "%s has been renamed to %s since this backup.\n",
                      cli_text(*backup, "name"), cli_text(owner, "name"));
    return CLI_OK;
}

/* ---- restoring ---- */

/* Ports are published again only if the restored VM replaces one that is gone (`alone`). */
static void publish_again(const struct restore *restore, const json_t *result, bool alone)
{
    const char *name = cli_text(json_object_get(result, "vm"), "name");
    char *ports = strdup(cli_text(result, "old_ports")), *rest = ports;
    for (char *port = NULL; rest != NULL && (port = strsep(&rest, " "))[0] != '\0';) {
        bool domain = strchr(port, '/') == NULL;
        char advice[2 * PPN_DOMAIN_MAX], internal[PPN_DOMAIN_MAX + 1];
        bool is_internal = ppn_internal_domain_parse(port, internal);
        json_t *body = json_object();
        (void)snprintf(advice, sizeof(advice), "port:%s:%s", name, port);
        if (is_internal) {
            (void)snprintf(advice, sizeof(advice), "domain:%s", internal);
            (void)json_object_update_new(
                body, json_pack("{ss sb}", "domain", internal, "internal", true));
        }
        bool skipped = ppn_json_has(json_object_get(restore->request, "skip"), advice);
        (void)snprintf(advice, sizeof(advice), "ppn publish %s %s%s%s", name,
                       domain || is_internal ? "--domain " : "", is_internal ? internal : port,
                       is_internal ? " --internal" : "");
        cli_clean(advice);
        if (domain)
            (void)fprintf(stderr,
                          "This domain was public at the time of the backup. Add --internal to "
                          "keep it off the internet: %s\n",
                          advice);
        else if (!alone || skipped || restore->cli->json ||
                 !(is_internal || cli_publish_parse(port, body)) ||
                 cli_publish(restore->cli, name, json_incref(body), false) != CLI_OK)
            (void)fprintf(stderr, "To publish it like the original: %s\n", advice);
        json_decref(body);
    }
    free(ports);
}

/* Whether this backup is unencrypted, although the VM or another backup of it is encrypted. */
static bool undoes_encryption(const struct restore *restore, const json_t *backup)
{
    const char *id = backup_match_owner(backup);
    bool later = cli_flag(vm_with(restore, "id", id), "encrypted");
    for (size_t i = 0; i < json_array_size(restore->backups); i++) {
        const json_t *other = json_array_get(restore->backups, i);
        later |= strcmp(backup_match_owner(other), id) == 0 && cli_flag(other, "encrypted");
    }
    return later && !cli_flag(backup, "encrypted");
}

static int confirm_plain(const struct restore *restore, const json_t *backup)
{
    return cli_confirm(restore->cli, restore->task.yes || !undoes_encryption(restore, backup),
                       "This backup is from before %.64s was encrypted. Its disk will be stored "
                       "unencrypted until you run ppn encrypt. Restore it?",
                       cli_text(backup, "name"));
}

/* The new VM gets `name`, unless the option --name gives another. */
static int restore_one(const struct restore *restore, const json_t *backup, const char *name,
                       bool retired)
{
    char when[CLI_TEXT_MAX];
    int refusal = confirm_plain(restore, backup);
    if (refusal != CLI_OK)
        return refusal;
    json_t *body = json_deep_copy(restore->body), *finished = NULL;
    cli_when_text(time_of(backup), when);
    (void)fprintf(stderr, "Restoring %s as it was %s (backup %.8s).\n", cli_text(backup, "name"),
                  when, cli_text(backup, "id"));
    if (!ppn_json_is(backup, "name", name))
        (void)json_object_update_missing_new(body, json_pack("{ss}", "name", name));
    if (retired)
        (void)json_object_set_new(body, "stopped", json_true());
    if (restore->all)
        (void)json_object_set_new(body, "as_it_was", json_true());
    (void)json_object_set_new(body, "place", json_string(restore->location));
    (void)json_object_set_new(body, "backup", json_string(cli_text(backup, "id")));
    int code = cli_task_run(restore->cli, &restore->task, "/v1/restores", body, &finished);
    clone_wait_listed(restore->cli, finished);
    if (code == CLI_OK)
        publish_again(restore, json_object_get(finished, "result"),
                      !retired && vm_with(restore, "id", backup_match_owner(backup)) == NULL &&
                          vm_with(restore, "name", name) == NULL);
    json_decref(finished);
    return code;
}

static int restore_in_place(const struct restore *restore, const char *text)
{
    char when[CLI_TEXT_MAX];
    const json_t *vm;
    int code = find_vm(restore, text, &vm);
    if (code != CLI_OK)
        return code;
    if (vm == NULL)
        return cli_admin_failed(
            restore->cli, PPN_ERROR_NOT_FOUND,
            &PPN_FAILURE(
                PPN_ERROR_NOT_FOUND,
                "the pool has no such VM; omit --in-place to create a new VM from its backup"));
    const json_t *backup = backup_match_newest(restore->backups, cli_text(vm, "id"), restore->at);
    if (backup == NULL)
        return none_found(restore, text);
    cli_when_text(time_of(backup), when);
    (void)fprintf(stderr, "Restoring %s in place, as it was %s (backup %.8s).\n",
                  cli_text(vm, "name"), when, cli_text(backup, "id"));
    return cli_task_run_on(restore->cli, &restore->task, cli_text(vm, "id"), "restore",
                           json_pack("{ss ss so*}", "place", restore->location, "backup",
                                     cli_text(backup, "id"), "accept_damage",
                                     restore->accept_damage ? json_true() : NULL),
                           NULL);
}

/* With settings, one task restores everything. Without them, each VM gets its own task and output,
 * which is what scripts expect. */
static int carry_out(const struct restore *restore, const json_t *plan)
{
    const json_t *items = json_object_get(plan, "items");
    bool settings = cli_pool_restore_confirm(&restore->task, plan, restore->request);
    int code = CLI_OK;

    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i);
        const json_t *backup = ppn_json_item(restore->backups, "id", cli_text(item, "backup"));
        if (!ppn_json_is(item, "kind", "vm") || !ppn_json_is(item, "state", "ready"))
            continue;

        int one = backup == NULL ? none_found(restore, cli_text(item, "name"))
                  : settings     ? confirm_plain(restore, backup)
                                 : restore_one(restore, backup, cli_text(item, "name"),
                                               cli_flag(item, "retired"));
        code = code != CLI_OK ? code : one;
    }

    if (!settings)
        cli_pool_restore_remind(plan);
    else if (code == CLI_OK)
        code = cli_pool_restore_run(restore->cli, &restore->task, restore->request);
    return code;
}

/* Restores only what the pool does not have, so the command can be repeated after a failure. */
static int restore_all(const struct restore *restore)
{
    int code = CLI_OK;
    (void)ppn_json_put(restore->request, "place", json_string(restore->location));
    (void)json_object_set(restore->request, "vm_options", restore->body);
    if (restore->at.until_ms < INT64_MAX)
        (void)ppn_json_put(restore->request, "until_unix_ms", json_integer(restore->at.until_ms));

    json_auto_t *plan = cli_pool_restore_preview(restore->cli, restore->request,
                                                 restore->dry_run ? stdout : stderr, &code);
    if (plan != NULL && json_array_size(json_object_get(plan, "items")) == 0)
        return none_found(restore, "any VM");
    return plan == NULL || restore->dry_run ? code : carry_out(restore, plan);
}

/* Sets restore->backups and restore->vms, which live as long as the result. On failure it returns
 * NULL and sets *code. */
static json_t *fetch_lists(struct restore *restore, int *code)
{
    struct cli *cli = restore->cli;
    char key[RESTIC_REPOSITORY_KEY_TEXT], target[64];
    restic_repository_key(restore->location, key);
    (void)snprintf(target, sizeof(target), "/v1/backups?place=%s", key);
    api_client_timeout(cli_api(cli), CLI_REPOSITORY_TIMEOUT_S);
    json_t *listed = cli_call(cli, API_GET, target, NULL, NULL, code);
    json_t *pool = listed != NULL ? cli_call(cli, API_GET, "/v1/vms", NULL, NULL, code) : NULL;
    restore->backups = json_object_get(listed, "backups");
    restore->vms = json_object_get(pool, "vms");
    return json_pack("[o, o]", listed, pool);
}

/* A user who asks for a VM by a name that is now free expects it to get that name, even if it was
 * renamed later. */
static const char *name_for(const struct restore *restore, const char *text, const json_t *backup)
{
    bool is_free_name = !ppn_json_is(backup, "vm", text) &&
                        strcmp(text, backup_match_owner(backup)) != 0 &&
                        vm_with(restore, "name", text) == NULL;

    return is_free_name ? text : cli_text(backup, "name");
}

static int restore_from_repository(struct restore *restore, const char *vm)
{
    int code = CLI_FAILED;
    const json_t *backup = NULL;
    json_auto_t *pool = fetch_lists(restore, &code);
    if (pool != NULL && restore->all)
        code = restore_all(restore);
    else if (pool != NULL && restore->in_place)
        code = restore_in_place(restore, vm);
    else if (pool != NULL)
        code = choose(restore, vm, &backup);
    return backup != NULL ? restore_one(restore, backup, name_for(restore, vm, backup), false)
                          : code;
}

static struct restore given = {.at = BACKUP_NO_LIMIT};

static int take_at(const struct cli_arg *arg)
{
    return backup_match_parse(arg->value, &given.at) ? CLI_OK : cli_usage(arg->cli, AT_RULE);
}

static json_t *pool_request(void)
{
    if (given.request == NULL)
        given.request = json_pack("{s[]}", "skip");
    return given.request;
}

static int take_settings(const struct cli_arg *arg)
{
    const char *mode = arg->value;
    if (strcmp(mode, "all") != 0 && strcmp(mode, "new-keys") != 0 && strcmp(mode, "none") != 0)
        return cli_usage(arg->cli, "--settings takes all, new-keys or none");
    return ppn_json_put(pool_request(), "settings", json_string(mode)) ? CLI_OK : CLI_FAILED;
}

static int take_skip(const struct cli_arg *arg)
{
    if (json_array_append_new(json_object_get(pool_request(), "skip"), json_string(arg->value)) !=
        0)
        return cli_usage(arg->cli, "--skip takes an item that --dry-run lists");
    return CLI_OK;
}

static int run(struct cli *cli)
{
    given.cli = cli;
    given.body = cli->body;
    given.repo.yes = given.task.yes;
    if (!cli_arguments(cli, !given.all, !given.all))
        return cli->exit;
    if (!given.all && (given.dry_run || given.request != NULL))
        return cli_usage(cli, "--dry-run, --settings and --skip need --all");
    given.request = pool_request();
    if (given.all && (json_object_get(given.body, "name") || given.at.id[0] != '\0'))
        return cli_usage(cli, "--all cannot be combined with --name or a backup ID");
    if (given.all && cli_text(given.body, "mac")[0] != '\0')
        return cli_usage(cli, "--mac is for one VM, so it cannot be combined with --all");
    if (given.in_place && (given.all || json_object_size(given.body) > 0))
        return cli_usage(cli, "--in-place restores one VM, and cannot change its settings");
    if (given.accept_damage)
        (void)json_object_set_new(given.body, "accept_damage", json_true());
    int code = cli_repository_resolve(cli, &given.repo, given.location);
    return cli_finish(code == CLI_OK ? restore_from_repository(&given, cli->args[0]) : code);
}

static const struct cli_option options[] = {
    {"--all", "restore all missing VMs and, in a new pool, the old pool's settings",
     .flag = &given.all},
    {"--dry-run", "with --all: only list what can and cannot be restored", .flag = &given.dry_run},
    {"--settings WHICH",
     "with --all: confirm which settings to restore: all, new-keys (after a theft) or none "
     "(default: ask on a terminal, otherwise none)",
     .complete = "all new-keys none", .take = take_settings},
    {"--skip ITEM", "with --all: exclude an item, such as device:phone; can be repeated",
     .take = take_skip},
    {"--from DESTINATION",
     "the backup destination to read from (optional if the pool has only one)",
     .text = &given.repo.text},
    {"--at WHEN",
     "use the backup with this ID, or the latest backup up to a time such as 2026-01-31 or "
     "\"2026-01-31 14:00\"",
     .take = take_at},
    CLI_AS_OF_OPTION(&given.repo),
    {"--in-place", "restore over the existing VM, after saving its current state as a snapshot",
     .flag = &given.in_place},
    {"--accept-damage", "if the backup is damaged, restore what is readable and list the gaps",
     .flag = &given.accept_damage},
    {"--name NAME",
     "name of the new VM (default: the original name, or NAME-restored if that is in use)",
     CLI_FIELD("name")},
    {"--node NODE", "restore the VM on NODE", CLI_FIELD("required_node")},
    {"--unique", "give the VM a new MAC address and SMBIOS UUID even if its original is gone",
     .key = "unique", .json = "true"},
    {.include = cli_clone_options},
    CLI_CA_OPTION(&given.repo),
    CLI_PASSWORD_OPTION(&given.repo),
    CLI_PHRASE_OPTION(&given.repo),
    {"--yes",
     "do not ask before trusting an SFTP server's host key, or before using a backup made before "
     "the VM was encrypted",
     .flag = &given.task.yes},
    CLI_DETACH_OPTION(&given.task),
    {0}};

CLI_COMMAND(cli_restore, "restore",
            "VM|--all [--from DESTINATION] [--at WHEN] [--in-place|--name NAME] [OPTION...]",
            "Restores a backup, either as a new VM or in place", .run = run, .options = options,
            .arguments = {0, 1, "/v1/vms"},
            .examples = "ppn restore web\n"
                        "ppn restore web --at 2026-01-31 --name web-january\n"
                        "ppn restore web --in-place\n"
                        "ppn restore --all --from /media/usb/ppn\n");

int cli_restore_choose(struct cli *cli, const char *vm, const struct cli_repository *repo,
                       const char *at, char key[static RESTIC_REPOSITORY_KEY_TEXT],
                       char id[static RESTIC_ID_TEXT])
{
    struct restore restore = {.cli = cli, .repo = *repo, .at = BACKUP_NO_LIMIT};
    char when[CLI_TEXT_MAX];
    if (at != NULL && !backup_match_parse(at, &restore.at))
        return cli_usage(cli, AT_RULE);
    int code = cli_repository_resolve(cli, &restore.repo, restore.location);
    json_auto_t *lists = code == CLI_OK ? fetch_lists(&restore, &code) : NULL;
    const json_t *backup = NULL;
    if (lists != NULL)
        code = choose(&restore, vm, &backup);
    if (backup != NULL) {
        cli_when_text(time_of(backup), when);
        (void)fprintf(stderr, "%s as it was %s (backup %.8s)\n", cli_text(backup, "name"), when,
                      cli_text(backup, "id"));
        restic_repository_key(restore.location, key);
        (void)ppn_text_copy(id, RESTIC_ID_TEXT, cli_text(backup, "id"));
    }
    return code;
}
