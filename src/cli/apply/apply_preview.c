// SPDX-License-Identifier: ISC
#include "cli/apply/apply_preview.h"

#include <stdckdint.h>

#include "cli/apply/apply_ports.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_request.h"
#include "cli/vm/cli_iso.h"
#include "lib/base/json.h"
#include "lib/model/publication.h"

enum { TARGET_MAX = 512 };

struct preview {
    struct apply_file *file;
    json_t *closing;     /* the listed ports that the file unpublishes */
    json_t *planned;     /* what the steps so far need on each machine */
    json_t *port_counts; /* how many ports the VMs of each machine have after these steps */
    int code;

    /* The current VM, and the machine that has it or would get it. The machine is "" if unknown. */
    struct apply_vm *vm;
    struct apply_plan *plan;
    char node[PPN_NAME_MAX + 1];
    struct api_client_failure failure; /* the failure of the last request */
};

/* ---- requests ---- */

/* Returns NULL after a failure, which is not printed. */
static json_t *ask(struct preview *p, const char *target, json_t *body)
{
    struct api_client_call call = {.method = API_POST, .target = target, .body = body};
    char *text = NULL;
    if (cli_request(p->file->cli, &call, &text, &p->failure) != PPN_OK)
        return NULL;

    json_t *answer = json_loads(text, 0, NULL);
    free(text);
    if (answer == NULL)
        (void)ppn_fail(&p->failure.failure, PPN_ERROR_IO, "ppn-node's answer is not valid JSON");
    return answer;
}

/* Handles the failure of the last request. */
static void note_failure(struct preview *p, uint32_t line)
{
    if (p->failure.no_daemon) {
        p->code = cli_failed(p->file->cli, &p->failure);
    } else {
        p->plan->refusal = p->failure.failure;
        p->plan->line = line;
    }
}

static json_t *with_planned(const struct preview *p, json_t *body)
{
    json_t *copy = json_copy(body);

    if (json_object_size(p->planned) > 0)
        (void)json_object_set(copy, "planned", p->planned);
    return copy;
}

static void add_needs(struct preview *p, const json_t *answer)
{
    json_t *needs = json_object_get(answer, "needs"), *amount;
    const char *key;

    (void)ppn_text_copy(p->node, sizeof(p->node), cli_text(answer, "node"));
    if (needs == NULL || p->vm->only_shown)
        return;

    json_t *sums = json_object();
    json_object_foreach(needs, key, amount)
    {
        json_int_t sum,
            before = json_integer_value(json_object_get(json_object_get(p->planned, p->node), key));
        if (!ckd_add(&sum, before, json_integer_value(amount)))
            (void)ppn_json_put(sums, key, json_integer(sum));
    }
    (void)ppn_json_put(p->planned, p->node, sums);
}

/* ---- new VMs ---- */

/* "attic: REASON; cellar: REASON" */
static json_t *placement_reasons(const json_t *rows)
{
    json_t *text = json_string("");

    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        json_auto_t *before = text;
        text = json_sprintf("%s%s%s: %s", json_string_value(before), i > 0 ? "; " : "",
                            cli_text(row, "node"), cli_text(row, "reason"));
    }
    return text;
}

static const json_t *best_row(const json_t *answer)
{
    return json_array_get(json_object_get(answer, "nodes"), 0);
}

static void note_unplaced(struct preview *p, json_t *body, const json_t *answer)
{
    json_auto_t *alone = json_object_size(p->planned) > 0 ? ask(p, "/v1/placement", body) : NULL;
    json_auto_t *reasons = placement_reasons(json_object_get(answer, "nodes"));

    if (cli_flag(best_row(alone), "fits"))
        (void)ppn_fail(&p->plan->refusal, PPN_ERROR_NO_CANDIDATE,
                       "no machine can run %s together with the VMs above it in the file (%s)",
                       p->vm->name, json_string_value(reasons));
    else
        p->plan->unplaced = json_incref(reasons);
}

static void preview_creation(struct preview *p)
{
    struct cli *cli = p->file->cli;
    json_auto_t *body = json_copy(p->vm->request.body);
    if (cli_iso_add_files(cli, body, true) != CLI_OK) {
        p->code = CLI_USAGE;
        return;
    }

    json_auto_t *request = with_planned(p, body);
    json_auto_t *answer = ask(p, "/v1/placement", request);
    if (cli_flag(best_row(answer), "fits")) {
        add_needs(p, best_row(answer));
    } else if (answer != NULL) {
        note_unplaced(p, body, answer);
    } else if (p->failure.failure.code == PPN_ERROR_INVALID) {
        (void)cli_failed(cli, &p->failure);
        p->code = CLI_USAGE;
    } else {
        note_failure(p, p->vm->line);
    }
}

/* ---- existing VMs ---- */

static uint32_t line_of_change(const struct preview *p)
{
    json_auto_t *fields = json_copy(p->plan->change);

    (void)json_object_update(fields, p->plan->protect);
    return json_object_size(fields) == 1
               ? apply_line(p->vm, json_object_iter_key(json_object_iter(fields)))
               : p->vm->line;
}

/* If only ports change, this still shows that the VM's machine responds. */
static void preview_change(struct preview *p)
{
    const struct apply_plan *plan = p->plan;
    char target[TARGET_MAX];
    json_auto_t *body = json_pack("{s:O, s:O, s:b}", "change", plan->change, "protect",
                                  plan->protect, "restart", p->file->may_restart);
    json_auto_t *request = with_planned(p, body);

    (void)ppn_text_copy(p->node, sizeof(p->node), cli_text(plan->listed, "node"));
    (void)cli_target(target, sizeof(target), "vms", cli_text(plan->listed, "id"), "/preview");
    json_auto_t *answer = ask(p, target, request);
    if (answer != NULL) {
        add_needs(p, answer);
        return;
    }

    note_failure(p, line_of_change(p));
    if (plan->refusal.code == PPN_ERROR_REFUSED && json_object_get(p->planned, p->node) != NULL) {
        json_auto_t *alone = ask(p, target, body);
        if (alone != NULL)
            (void)ppn_fail(&p->plan->refusal, PPN_ERROR_REFUSED,
                           "%s does not have the resources for both this change to %s and the VMs "
                           "above it in the file; make them smaller, or move one of them",
                           p->node, p->vm->name);
    }
}

/* ---- ports ---- */

static json_t *port_request(const struct preview *p, json_t *port)
{
    const char *id = cli_text(p->plan->listed, "id");
    json_t *body = json_copy(port), *closing = json_array();

    for (size_t i = 0; i < json_array_size(p->closing); i++) {
        const json_t *old = json_array_get(p->closing, i);
        if (apply_port_blocks(old, port, ppn_json_is(old, "vm_id", id)))
            (void)json_array_append_new(closing, json_pack("{s:s, s:s, s:s, s:I}", "vm_id",
                                                           cli_text(old, "vm_id"), "domain",
                                                           cli_text(old, "domain"), "protocol",
                                                           cli_text(old, "protocol"), "port",
                                                           (json_int_t)cli_number(old, "port", 0)));
    }

    (void)ppn_json_put(body, "closing", closing);
    (void)ppn_json_put(body, "vm_id", json_string(id));
    if (p->node[0] != '\0')
        (void)ppn_json_put(body, "vm_node", json_string(p->node));
    return body;
}

static void preview_port(struct preview *p, json_t *item)
{
    json_t *port = json_object_get(item, "request");
    json_auto_t *body = port_request(p, port);
    json_auto_t *answer = ask(p, "/v1/ports/preview", body);

    if (answer == NULL) {
        note_failure(p, (uint32_t)cli_number(item, "line", 0));
    } else if (!ppn_json_is(answer, "node", cli_text(port, "node"))) {
        json_t *resolved = json_copy(port);
        (void)json_object_set(resolved, "node", json_object_get(answer, "node"));
        (void)ppn_json_put(item, "resolved", resolved);
    }
}

static bool is_published(const struct apply_plan *plan, const json_t *item)
{
    for (size_t i = 0; i < json_array_size(plan->publish); i++)
        if (json_array_get(plan->publish, i) == json_object_get(item, "request"))
            return false;
    return true;
}

static bool should_continue(const struct preview *p)
{
    return p->code == CLI_OK && p->plan->refusal.code == PPN_OK;
}

static json_int_t add_ports(struct preview *p, const char *node, json_int_t more)
{
    json_int_t count = json_integer_value(json_object_get(p->port_counts, node)) + more;

    (void)ppn_json_put(p->port_counts, node, json_integer(count));
    return count;
}

/* A port counts towards the limit of its VM's machine, wherever it is opened. */
static void count_ports(struct preview *p)
{
    json_int_t opening = (json_int_t)json_array_size(p->plan->publish);
    json_int_t closing = (json_int_t)json_array_size(p->plan->closing);
    json_int_t peak = add_ports(p, p->node, 0) + opening;

    p->vm->closes_ports_first = peak > PPN_PUBLICATIONS_MAX;
    if (opening > 0 && peak - closing > PPN_PUBLICATIONS_MAX) {
        p->plan->line = p->vm->line;
        (void)ppn_fail(&p->plan->refusal, PPN_ERROR_FULL,
                       "the VMs on %s would have more than %d ports and domains, which is the "
                       "limit; publish fewer, or move a VM to another machine",
                       p->node, PPN_PUBLICATIONS_MAX);
    } else if (!p->vm->only_shown) {
        (void)add_ports(p, p->node, opening - closing);
    }
}

/* All ports of a VM on the LAN share one address, and the search for it takes a while. */
static void preview_ports(struct preview *p)
{
    bool skips_lan = p->node[0] == '\0';

    for (size_t i = 0; should_continue(p) && i < json_array_size(p->vm->ports); i++) {
        json_t *item = json_array_get(p->vm->ports, i);
        bool on_lan = apply_port_is_on_lan(json_object_get(item, "request"));
        if (is_published(p->plan, item) || (on_lan && skips_lan))
            continue;

        preview_port(p, item);
        skips_lan |= on_lan;
    }
}

static void preview_vm(struct preview *p)
{
    p->node[0] = '\0';
    apply_locate(p->file, p->vm->line);

    if (p->plan->listed == NULL)
        preview_creation(p);
    else if (!apply_plan_is_empty(p->plan) || (p->file->may_restart && p->plan->needs_restart))
        preview_change(p);
    if (should_continue(p) && p->node[0] != '\0')
        count_ports(p);
    preview_ports(p);
}

int apply_preview(struct apply_file *file, const struct apply_pool *pool, struct apply_plan *plans)
{
    struct preview p = {.file = file,
                        .closing = json_array(),
                        .planned = json_object(),
                        .port_counts = json_object()};

    for (size_t i = 0; i < json_array_size(pool->ports); i++) {
        const char *id = cli_text(json_array_get(pool->ports, i), "vm_id");
        (void)add_ports(&p, cli_text(ppn_json_item(pool->vms, "id", id), "node"), 1);
    }

    for (size_t i = 0; i < file->count; i++)
        if (!file->vms[i].only_shown)
            (void)json_array_extend(p.closing, plans[i].closing);

    for (size_t i = 0; i < file->count && p.code == CLI_OK; i++) {
        p.vm = &file->vms[i];
        p.plan = &plans[i];
        preview_vm(&p);
    }

    json_decref(p.closing);
    json_decref(p.planned);
    json_decref(p.port_counts);
    return p.code;
}
