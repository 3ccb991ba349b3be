// SPDX-License-Identifier: ISC
#include "services/failover/takeover_ports.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/step.h"
#include "node/reach/publish.h"
#include "node/tasks/tasks.h"
#include "node/vms/publication.h"
#include "pool/admission/admission.h"

void node_takeover_port_label(const struct ppn_publication *publication,
                              char label[static NODE_TAKEOVER_LABEL])
{
    if (publication->domain[0] != '\0')
        (void)snprintf(label, NODE_TAKEOVER_LABEL, "domain %s", publication->domain);
    else
        (void)snprintf(label, NODE_TAKEOVER_LABEL, "%s port %u", publication->udp ? "UDP" : "TCP",
                       publication->port);
}

static void on_evaluated(void *context, const struct ppn_publication *,
                         const struct ppn_failure *failure)
{
    struct ppn_failure *result = context;
    *result = failure != NULL ? *failure : (struct ppn_failure){0};
}

/* This can be synchronous, because a node answers a question about its own ports at once. */
static bool is_free_here(const struct node_flows *flows, const struct ppn_publication *publication,
                         struct ppn_failure *failure)
{
    struct ppn_publication request = *publication;
    struct node_publish_ask ask = {.context = failure, .done = on_evaluated};
    request.node = flows->pool->identity.id;
    memset(request.signature, 0, sizeof(request.signature));
    (void)ppn_fail(failure, PPN_ERROR_BUSY, "this machine is busy");
    node_publish_ask(flows->publish, &request.node, &request, &ask);
    node_publish_forget(flows->publish, &ask);
    return failure->code == PPN_OK;
}

/* This node's signature must not grant a permission that the original signer did not have. */
static bool had_permission(const struct node_pool *pool, const struct ppn_publication *publication)
{
    return node_publication_check(&pool->network, publication) &&
           admission_membership(pool->log, &publication->signer) != ADMISSION_STRANGER &&
           (admission_rights_last(pool->log, &publication->signer) & PPN_RIGHT_OPERATE) != 0;
}

static void take_over(const struct node_flows *flows, const struct ppn_node_id *dead,
                      struct ppn_publication *publication, struct node_task *task)
{
    const struct node_pool *pool = flows->pool;
    struct ppn_failure failure = {.code = PPN_ERROR_UNAUTHORIZED,
                                  .text = "its signer does not have the `operate` permission"};
    char label[NODE_TAKEOVER_LABEL];
    bool comes = node_member_was(pool, dead, &publication->node);
    bool trusted = had_permission(pool, publication);
    node_takeover_port_label(publication, label);
    if (comes && !(trusted && is_free_here(flows, publication, &failure))) {
        node_task_advise(task, PPN_NEXT(LIST_PUBLISHED), "The %s stays closed: %s. See {next}.",
                         label, failure.text);
        return;
    }
    if (comes) {
        publication->node = pool->identity.id;
        node_task_note(task,
                       "The %s is now on %s: change the router or the DNS entry that leads to it.",
                       label, pool->name);
    } else if (!trusted || !node_member_was(pool, dead, &publication->signer)) {
        return;
    } else if (!node_member_operates(pool, &pool->identity.id)) {
        node_task_note(task, "The %s closes when the old machine is revoked: publish it again.",
                       label);
        return;
    }
    node_publication_sign(&pool->network, &pool->identity.id, pool->identity.secret_key,
                          publication);
}

void node_takeover_ports_wait(const struct node_flows *flows, const struct ppn_node_id *dead,
                              const struct ppn_vm_config *config, struct node_task *task)
{
    char label[NODE_TAKEOVER_LABEL];
    for (uint32_t i = 0; i < config->publication_count; i++) {
        const struct ppn_publication *publication = &config->publications[i];
        node_takeover_port_label(publication, label);
        if (node_member_was(flows->pool, dead, &publication->node) ||
            node_member_was(flows->pool, dead, &publication->signer))
            node_task_note(
                task, "The %s depends on the old machine: publish it again after the move.", label);
    }
}

void node_takeover_ports(const struct node_flows *flows, const struct ppn_node_id *dead,
                         struct ppn_vm_config *config, struct node_task *task)
{
    for (uint32_t i = 0; i < config->publication_count; i++)
        take_over(flows, dead, &config->publications[i], task);
}
