// SPDX-License-Identifier: ISC
#include "backup/restore.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/restore_gaps.h"
#include "base/features.h"
#include "node/vms/hardware_ids.h"

struct fetching {
    struct node_clone_fetch fetch;
    struct node_restic *job;
};

static void on_progress(void *context, uint64_t done_bytes, uint64_t total_bytes)
{
    const struct node_clone_fetch *fetch = &((struct fetching *)context)->fetch;
    fetch->progress(fetch->context, done_bytes, total_bytes);
}

static void on_done(void *context, const struct node_restic_result *result,
                    const struct ppn_failure *failure)
{
    struct node_clone_fetch fetch = ((struct fetching *)context)->fetch;
    json_t *damage = node_restore_note_gaps(fetch.task, result);
    free(context);
    if (damage != NULL)
        fetch.done_with_gaps(fetch.context, damage);
    else
        fetch.done(fetch.context, failure);
}

static void *begin(void *context, const struct node_clone_fetch *fetch, struct ppn_failure *failure)
{
    struct restic_repository repo;
    if (node_repository_find(context, fetch->order->repo, &repo, failure) != PPN_OK)
        return NULL;
    struct fetching *fetching = calloc(1, sizeof(*fetching));
    struct node_restic_request request = {&repo, fetching, on_done, on_progress, 0};
    if (fetching != NULL) {
        fetching->fetch = *fetch;
        fetching->job = (fetch->order->accept_damage ? node_restic_salvage : node_restic_fetch)(
            node_backups_restics(context), &request, fetch->order->backup, fetch->folder);
        if (fetching->job != NULL)
            return fetching;
    }
    free(fetching);
    (void)ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    return NULL;
}

static void cancel(void *job)
{
    node_restic_cancel(((struct fetching *)job)->job);
    free(job);
}

void node_restore_register(struct node_backups *backups, struct node_clones *clones)
{
    node_clones_fetch_by(clones, &(struct node_clone_fetcher){backups, begin, cancel});
}

void node_restore_order(const struct vm_manifest *manifest, const struct restic_repository *repo,
                        const char *backup, struct node_clone_order *order)
{
    struct ppn_vm_config *config = &order->manifest.config;
    size_t size = 0;
    order->manifest = *manifest;
    (void)ppn_text_copy(order->repo, sizeof(order->repo), repo->location.text);
    (void)ppn_text_copy(order->backup, sizeof(order->backup), backup);
    for (uint32_t i = 0; i < config->publication_count && size < sizeof(order->ports); i++) {
        const struct ppn_publication *port = &config->publications[i];
        char text[sizeof("65535:65535/tcp")];
        (void)snprintf(text, sizeof(text), "%u:%u/%s", port->port, port->vm_port,
                       port->udp ? "udp" : "tcp");
        size += (size_t)snprintf(order->ports + size, sizeof(order->ports) - size, "%s%s",
                                 i > 0 ? " " : "", port->domain[0] != '\0' ? port->domain : text);
    }
    vm_config_of_copy(config);
    /* Permission to use rented machines never returns, because a thief could have written it. */
    config->protection.restart_elsewhere = manifest->config.protection.restart_elsewhere;
    config->protection.sync = manifest->config.protection.sync;
    config->protection.replica_every_s = manifest->config.protection.replica_every_s;
    memset(config->demand.labels, 0, sizeof(config->demand.labels));
    config->demand.label_count = 0;
    config->demand.disk_default = false;
    if (ppn_config_sealed(config)) { /* whoever reaches the backup can have added these */
        memset(config->demand.cds, 0, sizeof(config->demand.cds));
        config->demand.lan = false;
    }
}

/* An older machine would refuse the VM, and so could not take over from this one. */
static bool has_older_member(const struct node_pool *pool)
{
    struct ppn_profile profile;
    struct node_member member;

    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);)
        if (!ppn_node_id_equal(&member.id, &pool->identity.id) &&
            node_profile_by_id(pool, &member.id, &profile) &&
            (profile.features & PPN_FEATURE_RECOVERY) == 0)
            return true;
    return false;
}

void node_restore_inherit(const struct node_flows *flows, const struct ppn_request_id *hardware_id,
                          struct node_clone_order *order)
{
    if (!node_hardware_id_taken(flows, hardware_id, &(struct ppn_request_id){0}) &&
        !node_clones_reserve(flows->clones, hardware_id) && !has_older_member(flows->pool))
        order->manifest.config.demand.hardware_id = *hardware_id;
}
