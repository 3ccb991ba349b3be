// SPDX-License-Identifier: ISC
#include "cli/apply/apply_publish.h"

#include <time.h>

#include "cli/apply/apply_ports.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_request.h"
#include "cli/vm/cli_publish.h"
#include "lib/base/assert.h"
#include "lib/model/publication.h"

/* A port that has just been unpublished still counts as in use until its machine learns of the
 * change. */
enum { HANDOVER_TRIES = 30, HANDOVER_PAUSE_MS = 250, TARGET_MAX = 512 };

struct member {
    struct apply_port_change *change;
    json_t *before;
    json_t *now; /* updated after each request, because the pool's list may lag behind */
    json_t *wanted;
    json_t *publish, *unpublish; /* the requests that turn `now` into `wanted` */
};

struct transition {
    struct apply_file *file;
    struct member *members, *end;
    json_t *closed; /* the ports that have been unpublished so far */
    int code;       /* the exit code of the first failure */
    bool restoring; /* while restoring, a failure does not stop the work */
};

static void compare(struct member *member)
{
    (void)json_array_clear(member->publish);
    (void)json_array_clear(member->unpublish);
    apply_ports_diff(member->wanted, member->now, member->change->id, member->publish,
                     member->unpublish);
}

static bool should_continue(const struct transition *t)
{
    return t->code == CLI_OK || (t->restoring && t->code != CLI_NO_DAEMON);
}

static void fail(struct transition *t, const struct member *member,
                 const struct api_client_failure *failure)
{
    apply_locate(t->file, member->change->vm->line);
    int code = cli_failed(t->file->cli, failure);

    if (t->code == CLI_OK || code == CLI_NO_DAEMON)
        t->code = code;
}

/* ---- single ports ---- */

/* A request whose answer was lost counts as carried out, so that it is undone too. */
static void unpublish(struct transition *t, struct member *member, const json_t *port)
{
    char route[TARGET_MAX / 2 + PPN_DOMAIN_MAX], target[TARGET_MAX], *text = NULL;
    struct api_client_call call = {.method = API_DELETE, .target = target};
    struct api_client_failure failure;

    if (cli_text(port, "domain")[0] != '\0')
        (void)snprintf(route, sizeof(route), "/ports?domain=%s", cli_text(port, "domain"));
    else
        (void)snprintf(route, sizeof(route), "/ports?port=%d&protocol=%s",
                       (int)cli_number(port, "port", 0), cli_text(port, "protocol"));
    (void)cli_target(target, sizeof(target), "vms", member->change->id, route);

    enum ppn_error error = cli_request(t->file->cli, &call, &text, &failure);
    json_auto_t *answer = error == PPN_OK ? json_loads(text, 0, NULL) : NULL;
    bool gone = error == PPN_OK || error == PPN_ERROR_NOT_FOUND;
    free(text);
    cli_copy_warning(answer);

    if (!gone)
        fail(t, member, &failure);
    if (gone || cli_may_have_begun(&failure))
        apply_ports_close(member->now, port, t->closed);
}

static bool follows_closed(const struct transition *t, const struct member *member,
                           const json_t *request)
{
    for (size_t i = 0; i < json_array_size(t->closed); i++) {
        const json_t *old = json_array_get(t->closed, i);
        if (apply_port_blocks(old, request, ppn_json_is(old, "vm_id", member->change->id)))
            return true;
    }
    return false;
}

static void publish(struct transition *t, struct member *member, json_t *request)
{
    struct cli *cli = t->file->cli;
    char target[TARGET_MAX], *text = NULL;
    struct api_client_call call = {.method = API_POST, .target = target, .body = request};
    struct cli_progress progress = {.cli = cli};
    struct api_client_failure failure;
    int tries = follows_closed(t, member, request) ? HANDOVER_TRIES : 1;
    enum ppn_error error;

    (void)cli_target(target, sizeof(target), "vms", member->change->id, "/ports");
    while ((error = cli_request(cli, &call, &text, &failure)) == PPN_ERROR_EXISTS && --tries > 0) {
        cli_progress_show(&progress, -1, "Waiting for a port of %s to become free",
                          member->change->vm->name);
        (void)nanosleep(&(struct timespec){.tv_nsec = HANDOVER_PAUSE_MS * 1000000L}, NULL);
    }
    cli_progress_clear(&progress);

    /* The plan has shown that the port will lead to another port of the VM. */
    if (error != PPN_OK && failure.failure.advice.cause == PPN_CAUSE_PORT_PUBLISHED) {
        json_auto_t *replacing = json_copy(request);
        (void)json_object_set_new(replacing, "replace", json_true());
        call.body = replacing;
        error = cli_request(cli, &call, &text, &failure);
    }

    json_auto_t *answer = error == PPN_OK ? json_loads(text, 0, NULL) : NULL;
    free(text);
    cli_copy_warning(answer);
    if (error == PPN_OK)
        cli_publish_report(cli, member->change->vm->name, json_object_get(answer, "port"));
    else
        fail(t, member, &failure);

    if (error == PPN_OK || cli_may_have_begun(&failure))
        apply_ports_open(member->now, request, member->change->id);
}

/* ---- all ports ---- */

static bool is_in_the_way(const struct transition *t, const struct member *owner,
                          const json_t *surplus)
{
    json_auto_t *rest = json_copy(owner->now), *closing = json_array();

    if (owner->change->vm->closes_ports_first)
        return true;
    if (apply_ports_replace(owner->publish, owner->now, surplus))
        return false;
    if (json_array_size(owner->now) + json_array_size(owner->publish) > PPN_PUBLICATIONS_OF_VM_MAX)
        return true;

    apply_ports_close(rest, surplus, closing);
    for (const struct member *member = t->members; member < t->end; member++)
        if (apply_ports_block(closing, member->publish, member == owner))
            return true;
    return false;
}

/* Steps 1 and 2. */
static void publish_new(struct transition *t)
{
    for (struct member *member = t->members; member < t->end; member++)
        compare(member);

    for (struct member *member = t->members; member < t->end; member++)
        for (size_t i = 0; should_continue(t) && i < json_array_size(member->unpublish); i++)
            if (is_in_the_way(t, member, json_array_get(member->unpublish, i)))
                unpublish(t, member, json_array_get(member->unpublish, i));

    for (struct member *member = t->members; member < t->end; member++)
        for (size_t i = 0; should_continue(t) && i < json_array_size(member->publish); i++)
            publish(t, member, json_array_get(member->publish, i));
}

/* Step 3. An old port is kept if its replacement could not be published. */
static void unpublish_rest(struct transition *t)
{
    for (struct member *member = t->members; member < t->end; member++) {
        compare(member);
        for (size_t i = 0; should_continue(t) && i < json_array_size(member->unpublish); i++)
            if (!apply_ports_replace(member->publish, member->now,
                                     json_array_get(member->unpublish, i)))
                unpublish(t, member, json_array_get(member->unpublish, i));
    }
}

/* Computes the requests that restore the VM's earlier ports. Returns false if there are none. */
static bool plan_rollback(struct member *member)
{
    json_decref(member->wanted);
    member->wanted = apply_ports_wanted(member->before, member->now);
    compare(member);
    return json_array_size(member->publish) + json_array_size(member->unpublish) > 0;
}

static void restore(struct transition *t)
{
    for (struct member *member = t->members; member < t->end; member++)
        if (plan_rollback(member))
            (void)fprintf(stderr, "Restoring the ports of %s.\n", member->change->vm->name);

    t->restoring = true;
    publish_new(t);
    unpublish_rest(t);

    for (struct member *member = t->members; member < t->end; member++) {
        compare(member);
        for (size_t i = 0; i < json_array_size(member->publish); i++) {
            json_auto_t *text = apply_port_text(json_array_get(member->publish, i));
            (void)fprintf(stderr,
                          "Warning: %s has lost its port %s. Fix the error above, and apply the "
                          "file again or use ppn publish.\n",
                          member->change->vm->name, json_string_value(text));
        }
    }
}

static struct member new_member(struct apply_port_change *change, const json_t *listed)
{
    json_t *own = apply_ports_of(listed, change->id);

    return (struct member){.change = change,
                           .before = own,
                           .now = json_copy(own),
                           .wanted = json_incref(change->vm->ports),
                           .publish = json_array(),
                           .unpublish = json_array()};
}

static void free_member(struct member *member)
{
    json_decref(member->before);
    json_decref(member->now);
    json_decref(member->wanted);
    json_decref(member->publish);
    json_decref(member->unpublish);
}

int apply_publish(struct apply_file *file, struct apply_port_change *changes, size_t count)
{
    struct transition t = {.file = file};
    json_auto_t *listed = cli_call(file->cli, API_GET, "/v1/ports", NULL, NULL, &t.code);
    json_auto_t *closed = json_array();
    if (listed == NULL)
        return t.code;

    t.closed = closed;
    t.members = t.end = calloc(count, sizeof(*t.members));
    PPN_ASSERT(t.members != NULL);
    for (size_t i = 0; i < count; i++)
        *t.end++ = new_member(&changes[i], json_object_get(listed, "ports"));

    publish_new(&t);
    if (t.code == CLI_OK)
        unpublish_rest(&t);
    else
        restore(&t);

    for (struct member *member = t.members; member < t.end; member++) {
        member->change->changed =
            plan_rollback(member) || (t.code == CLI_OK && !json_equal(member->before, member->now));
        free_member(member);
    }
    free(t.members);
    return t.code;
}
