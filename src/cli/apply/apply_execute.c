// SPDX-License-Identifier: ISC
#include "cli/apply/apply_execute.h"

#include <time.h>

#include "cli/apply/apply_ports.h"
#include "cli/apply/apply_publish.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"
#include "cli/vm/cli_iso.h"
#include "lib/base/assert.h"

enum {
    TARGET_MAX = 512,
    FIRST_POLL_MS = 20,
    LAST_POLL_MS = 1000,
    LISTING_MS = 15 * 1000 /* how long the list of VMs may lag behind a VM's own machine */
};

struct execution {
    struct cli *cli;
    struct apply_vm *vm;
    struct apply_plan plan; /* from the latest lists */
    struct apply_outcome *outcome;
};

int apply_pool_fetch(struct cli *cli, bool with_ports, struct apply_pool *pool)
{
    int code = CLI_OK;
    json_auto_t *vms = cli_call(cli, API_GET, "/v1/vms", NULL, NULL, &code);
    json_auto_t *ports =
        vms != NULL && with_ports ? cli_call(cli, API_GET, "/v1/ports", NULL, NULL, &code) : NULL;

    apply_pool_free(pool);
    pool->vms = json_incref(json_object_get(vms, "vms"));
    pool->ports = json_incref(json_object_get(ports, "ports"));
    return code;
}

void apply_pool_free(struct apply_pool *pool)
{
    json_decref(pool->vms);
    json_decref(pool->ports);
}

/* ---- waiting ---- */

static bool has_state(const struct apply_plan *plan, const char *state)
{
    return ppn_json_is(plan->listed, "state", state);
}

static bool is_listed(const struct apply_plan *plan)
{
    return plan->listed != NULL;
}

static bool has_started(const struct apply_plan *plan)
{
    return has_state(plan, "lost") ||
           (!has_state(plan, "prepared") && !has_state(plan, "starting") &&
            !ppn_json_is(plan->listed, "task", "restart"));
}

/* A VM cannot be changed while a task holds it. */
static bool is_idle(const struct apply_plan *plan)
{
    return has_state(plan, "lost") ||
           (has_started(plan) && cli_text(plan->listed, "task")[0] == '\0');
}

static bool shows_change(const struct apply_plan *plan)
{
    return json_object_size(plan->change) == 0;
}

static bool shows_protection(const struct apply_plan *plan)
{
    return json_object_size(plan->protect) == 0;
}

static bool has_port_changes(const struct apply_plan *plan)
{
    return json_array_size(plan->publish) + json_array_size(plan->unpublish) > 0;
}

static bool shows_ports(const struct apply_plan *plan)
{
    return !has_port_changes(plan);
}

static bool has_restarted(const struct apply_plan *plan)
{
    return has_started(plan) && !plan->needs_restart;
}

static bool has_booted(const struct apply_plan *plan)
{
    return !has_state(plan, "running") || cli_flag(plan->listed, "ready") ||
           cli_text(plan->listed, "problem")[0] != '\0';
}

static int compare_again(struct execution *run)
{
    struct apply_pool pool = {0};
    int code = apply_pool_fetch(run->cli, run->vm->ports != NULL, &pool);

    if (code == CLI_OK && !apply_plan_make(run->vm, &pool, &run->plan))
        code = cli_fail(run->cli, PPN_ERROR_CONFLICT, CLI_NO_ADVICE, "%s: %s", run->vm->name,
                        run->plan.mistake.text);
    if (code == CLI_OK) {
        json_decref(run->outcome->remaining);
        run->outcome->remaining = json_incref(run->plan.differences);
    }

    apply_pool_free(&pool);
    return code;
}

/* Compares until the condition holds or the time is up, which is not an error. */
static int wait_until(struct execution *run, bool (*holds)(const struct apply_plan *),
                      int64_t limit_ms, const char *what)
{
    struct cli_progress progress = {.cli = run->cli};
    int64_t pause_ms = FIRST_POLL_MS;
    int code;

    while ((code = compare_again(run)) == CLI_OK && !holds(&run->plan) && limit_ms > 0) {
        if (pause_ms == LAST_POLL_MS)
            cli_progress_show(&progress, -1, "Waiting for %s %s", run->vm->name, what);
        (void)nanosleep(&(struct timespec){pause_ms / 1000, pause_ms % 1000 * 1000000}, NULL);
        limit_ms -= pause_ms;
        pause_ms = 2 * pause_ms < LAST_POLL_MS ? 2 * pause_ms : LAST_POLL_MS;
    }

    cli_progress_clear(&progress);
    return code;
}

/* ---- steps ---- */

static int create(struct execution *run)
{
    struct run_request request = run->vm->request;

    for (;;) {
        struct api_client_failure failure = {0};
        json_auto_t *made = NULL;

        request.failure = &failure;
        int code = run_request_send(run->cli, &request, &made);
        run->outcome->changed |= made != NULL;
        if (code == CLI_OK)
            return wait_until(run, is_listed, LISTING_MS, "to be listed");
        if (failure.failure.code != PPN_ERROR_EXISTS)
            return failure.failure.code != PPN_OK ? cli_failed(run->cli, &failure) : code;

        /* An earlier run is creating the VM. If that fails, the name becomes free for this run. */
        bool claimed = failure.failure.advice.cause == PPN_CAUSE_NAME_CLAIMED;
        code = wait_until(run, is_listed, claimed ? LISTING_MS : 0, "to be created");
        if (code != CLI_OK || is_listed(&run->plan))
            return code;
        if (!claimed)
            return cli_failed(run->cli, &failure);
    }
}

static int send_request(struct execution *run, const char *route, json_t *body)
{
    char target[TARGET_MAX];

    (void)cli_target(target, sizeof(target), "vms", cli_text(run->plan.listed, "id"), route);
    int code = cli_simple(run->cli, API_POST, target, json_incref(body), NULL);

    run->outcome->changed |= code == CLI_OK;
    return code;
}

static int change(struct execution *run)
{
    static const char *const drives[] = {"iso", "iso2"};
    json_t *body = run->plan.change;

    /* The plan has only the name of an ISO. The request has its file, which must be uploaded. */
    for (size_t i = 0; i < sizeof(drives) / sizeof(drives[0]); i++) {
        if (cli_text(body, drives[i])[0] == '\0')
            continue;
        (void)json_object_set(body, drives[i], json_object_get(run->vm->request.body, drives[i]));
        api_client_timeout(cli_api(run->cli), 0);
    }

    int code = cli_iso_add_files(run->cli, body, false);
    return code == CLI_OK ? send_request(run, "/change", body) : code;
}

/* A second run must find nothing to do, even if it starts immediately. */
static int wait_until_shown(struct execution *run, bool (*shows)(const struct apply_plan *))
{
    return shows(&run->plan) ? CLI_OK : wait_until(run, shows, LISTING_MS, "to show the changes");
}

static int update(struct execution *run)
{
    int code = shows_change(&run->plan) ? CLI_OK : change(run);

    if (code == CLI_OK)
        code = wait_until_shown(run, shows_change);
    if (code == CLI_OK && !shows_protection(&run->plan))
        code = send_request(run, "/protect", run->plan.protect);
    return code == CLI_OK ? wait_until_shown(run, shows_protection) : code;
}

static int restart(struct execution *run)
{
    int code = cli_task_run_on(run->cli, &(struct cli_task){0}, cli_text(run->plan.listed, "id"),
                               "restart", NULL, NULL);
    if (code != CLI_OK)
        return code;

    run->outcome->changed = run->outcome->restarted = true;
    run->outcome->needs_restart = false;
    return wait_until(run, has_restarted, LISTING_MS, "to start");
}

static int settle(struct execution *run, bool is_new)
{
    int code = is_new ? create(run) : CLI_OK;
    if (code == CLI_OK)
        code = wait_until(run, is_idle, INT64_MAX, "to start or to finish its task");
    if (code != CLI_OK)
        return code;
    if (!is_listed(&run->plan))
        return cli_fail(run->cli, PPN_ERROR_NOT_FOUND, CLI_NO_ADVICE,
                        "%s is not in the list of VMs; see ppn ls", run->vm->name);

    code = update(run);
    run->outcome->needs_restart = code == CLI_OK && run->plan.needs_restart;
    (void)ppn_text_copy(run->outcome->id, sizeof(run->outcome->id),
                        cli_text(run->plan.listed, "id"));
    return code;
}

static int finish(struct execution *run, bool may_restart)
{
    int code = run->outcome->needs_restart && may_restart ? restart(run) : CLI_OK;

    if (code == CLI_OK && run->vm->request.wait_ready)
        code = wait_until(run, has_booted, INT64_MAX, "to finish its first boot");
    return code;
}

/* ---- groups ---- */

static void join(size_t *groups, size_t count, size_t a, size_t b)
{
    size_t first = groups[a] < groups[b] ? groups[a] : groups[b];
    size_t last = groups[a] < groups[b] ? groups[b] : groups[a];

    for (size_t i = 0; i < count; i++)
        groups[i] = groups[i] == first ? last : groups[i];
}

size_t *apply_groups(const struct apply_file *file, const struct apply_plan *plans)
{
    size_t *groups = calloc(file->count + 1, sizeof(*groups));
    PPN_ASSERT(groups != NULL);
    for (size_t i = 0; i < file->count; i++)
        groups[i] = i;

    for (size_t giver = 0; giver < file->count; giver++)
        for (size_t taker = 0; taker < file->count; taker++)
            if (groups[giver] != groups[taker] && !file->vms[giver].only_shown &&
                !file->vms[taker].only_shown &&
                apply_ports_block(plans[giver].closing, plans[taker].publish, false))
                join(groups, file->count, giver, taker);
    return groups;
}

/* Returns the exit code of the group's first VM that has failed. */
static int check_group(struct apply_file *file, const size_t *groups,
                       const struct apply_outcome *outcomes, size_t last)
{
    size_t failed = 0;
    while (failed <= last && (groups[failed] != last || outcomes[failed].code == CLI_OK))
        failed++;

    for (size_t i = 0; failed <= last && i <= last; i++)
        if (groups[i] == last && outcomes[i].code == CLI_OK)
            (void)fprintf(stderr, "The ports of %s are not changed, because they depend on %s.\n",
                          file->vms[i].name, file->vms[failed].name);
    return failed <= last ? outcomes[failed].code : CLI_OK;
}

/* After a failure, this only updates what remains to be done. */
static void confirm_ports(struct apply_file *file, struct apply_vm *vm,
                          struct apply_outcome *outcome)
{
    struct execution run = {.cli = file->cli, .vm = vm, .outcome = outcome};

    if (outcome->code == CLI_OK)
        outcome->code = wait_until(&run, shows_ports, LISTING_MS, "to show its ports");
    else if (outcome->code != CLI_NO_DAEMON)
        (void)compare_again(&run);
    apply_plan_free(&run.plan);
}

static void change_ports(struct apply_file *file, const size_t *groups,
                         struct apply_outcome *outcomes, size_t last)
{
    struct apply_port_change *changes = calloc(last + 1, sizeof(*changes));
    size_t count = 0;
    PPN_ASSERT(changes != NULL);
    for (size_t i = 0; i <= last; i++)
        if (groups[i] == last)
            changes[count++] =
                (struct apply_port_change){.vm = &file->vms[i], .id = outcomes[i].id};

    int code = check_group(file, groups, outcomes, last);
    if (code == CLI_OK)
        code = apply_publish(file, changes, count);

    for (size_t k = 0; k < count; k++) {
        size_t i = (size_t)(changes[k].vm - file->vms);
        outcomes[i].changed |= changes[k].changed;
        outcomes[i].code = outcomes[i].code != CLI_OK ? outcomes[i].code : code;
        if (changes[k].changed)
            confirm_ports(file, &file->vms[i], &outcomes[i]);
    }
    free(changes);
}

/* ---- VMs ---- */

bool apply_has_work(const struct apply_vm *vm, const struct apply_plan *plan, bool may_restart)
{
    return !apply_plan_is_empty(plan) || !has_started(plan) ||
           (may_restart && plan->needs_restart) || (vm->request.wait_ready && !has_booted(plan));
}

void apply_execute_creation(struct apply_file *file, struct apply_vm *vm,
                            struct apply_outcome *outcome)
{
    struct execution run = {.cli = file->cli, .vm = vm, .outcome = outcome};

    outcome->code = create(&run);
    apply_plan_free(&run.plan);
}

void apply_execute(struct apply_file *file, const struct apply_plan *plans, const size_t *groups,
                   struct apply_outcome *outcomes, size_t index)
{
    const struct apply_plan *plan = &plans[index];
    struct apply_outcome *outcome = &outcomes[index];
    struct execution run = {.cli = file->cli, .vm = &file->vms[index], .outcome = outcome};

    outcome->code = settle(&run, !is_listed(plan) && plan->unplaced == NULL);
    if (groups[index] == index && (has_port_changes(plan) || has_port_changes(&run.plan)))
        change_ports(file, groups, outcomes, index);
    if (outcome->code == CLI_OK)
        outcome->code = finish(&run, file->may_restart);

    apply_plan_free(&run.plan);
}
