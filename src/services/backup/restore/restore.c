// SPDX-License-Identifier: ISC
#include "services/backup/restore/restore.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/vms/hardware_ids.h"
#include "node/vms/macs.h"
#include "services/backup/restore/restore_fetch.h"

struct fetching {
    struct node_clone_fetch request;
    struct node_restore_fetch fetch;
};

static void on_done(void *context, const struct ppn_failure *failure)
{
    struct fetching *fetching = context;
    struct node_clone_fetch request = fetching->request;
    json_t *damage = fetching->fetch.damage;

    free(fetching);
    if (damage != NULL)
        request.done_with_gaps(request.context, damage);
    else
        request.done(request.context, failure);
}

static void *begin(void *context, const struct node_clone_fetch *request,
                   struct ppn_failure *failure)
{
    struct fetching *fetching = malloc(sizeof(*fetching));
    if (fetching == NULL) {
        (void)ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
        return NULL;
    }

    fetching->request = *request;
    fetching->fetch = (struct node_restore_fetch){.backups = context,
                                                  .destination = request->order->repo,
                                                  .backup = request->order->backup,
                                                  .folder = request->folder,
                                                  .task = request->task,
                                                  .accept_damage = request->order->accept_damage,
                                                  .context = fetching,
                                                  .done = on_done};
    node_restore_fetch_begin(&fetching->fetch);
    return fetching;
}

static void cancel(void *job)
{
    node_restore_fetch_cancel(&((struct fetching *)job)->fetch);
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
        char text[PPN_PUBLICATION_TEXT];
        ppn_publication_text(&config->publications[i], text);
        size += (size_t)snprintf(order->ports + size, sizeof(order->ports) - size, "%s%s",
                                 i > 0 ? " " : "", text);
    }
    vm_config_of_copy(config);
    /* The permission to use rented machines is never restored, because a thief could have added it
     * to the backup. */
    config->protection.restart_elsewhere = manifest->config.protection.restart_elsewhere;
    config->protection.sync = manifest->config.protection.sync;
    config->protection.replica_every_s = manifest->config.protection.replica_every_s;
    memset(config->demand.labels, 0, sizeof(config->demand.labels));
    config->demand.label_count = 0;
    config->demand.disk_default = false;
    /* anyone with access to the backup could have added these settings */
    if (ppn_config_sealed(config)) {
        memset(config->demand.cds, 0, sizeof(config->demand.cds));
        config->demand.lan = false;
        config->demand.vlan = 0;
        ppn_firewall_drop_rules(&config->demand.firewall);
    }
}

void node_restore_inherit(const struct node_flows *flows, const struct ppn_request_id *hardware_id,
                          struct node_clone_order *order)
{
    struct ppn_demand tried = order->manifest.config.demand;
    tried.hardware_id = *hardware_id;

    if (!node_hardware_id_taken(flows, hardware_id, &(struct ppn_request_id){0}) &&
        node_mac_check(flows->pool, flows->directory, &(struct ppn_request_id){0}, &tried, NULL) ==
            PPN_OK &&
        !node_clones_reserve(flows->clones, hardware_id))
        order->manifest.config.demand.hardware_id = *hardware_id;
}
