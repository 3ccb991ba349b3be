// SPDX-License-Identifier: ISC
/* The routes that create a VM, and that say where it would be placed. */

#include "node/api/action.h"
#include "node/pool/flows.h"
#include "node/reach/outbound.h"
#include "node/vms/directory.h"
#include "node/vms/spawn/spawn_origin.h"
#include "node/vms/spawn/spawn_planned.h"

/* Returns false after answering the request with an error. A repeated request brings no new rule. */
static bool accepts_rules(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    const struct ppn_vm_spec *spec = &((const struct api_run *)call->arguments)->spec;
    struct ppn_failure failure;
    struct node_vm known;
    if (node_outbound_check(flows->pool, flows->directory, NULL, &spec->config.demand.firewall,
                            &failure) == PPN_OK ||
        node_vm_by_id(flows->directory, &spec->id, &known) == PPN_OK)
        return true;
    api_reply_failure(call->request, &failure);
    return false;
}

static void serve_run(const struct node_call *call)
{
    if (accepts_rules(call))
        node_spawn_origin_run(call->flows->spawn_origin, call->request, call->arguments);
}

const struct node_action node_action_run = {.no_vm = true,
                                            .arguments_size = sizeof(struct api_run),
                                            .read = api_read_run,
                                            .run = serve_run};

/* The ID is optional, as for a placement. No other node can know one that was generated here. */
static void read_creation(struct api_fields *fields, void *arguments)
{
    struct api_run *run = arguments;
    bool generated = !api_fields_has(fields, "id");

    api_read_placement(fields, run);
    run->fresh |= generated;
}

const struct node_action node_action_vm_create = {.no_vm = true,
                                                  .arguments_size = sizeof(struct api_run),
                                                  .read = read_creation,
                                                  .run = serve_run};

static void read_placement(struct api_fields *fields, void *run)
{
    node_planned_read(fields);
    api_read_placement(fields, run);
}

static void serve_placement(const struct node_call *call)
{
    if (accepts_rules(call))
        node_spawn_origin_placement(call->flows->spawn_origin, call->request, call->arguments,
                                    json_object_get(call->body, "planned"));
}

const struct node_action node_action_placement = {.no_vm = true,
                                                  .arguments_size = sizeof(struct api_run),
                                                  .read = read_placement,
                                                  .run = serve_placement};
