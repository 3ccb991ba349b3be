// SPDX-License-Identifier: ISC
#include "daemon/space.h"

#include "node/images/images.h"
#include "node/pool/flows.h"
#include "node/vms/own_vms.h"
#include "services/backup/restore/restore_cache.h"
#include "services/replica/replicas.h"
#include "vm/host/space/vm_space.h"
#include "vm/replica/vm_replica.h"
#include "vm/replica/vm_replica_space.h"

static void add_replicas(const struct vm_replicas *replicas, struct ppn_space *space)
{
    const struct vm_replica *replica;

    for (uint32_t i = 0; (replica = vm_replicas_at(replicas, i)) != NULL; i++) {
        struct vm_replica_status status = vm_replica_status(replica);
        if (!status.promoted) /* a VM shares that disk, and has been counted */
            space->bytes[PPN_SPACE_REPLICAS] += status.used_bytes;
        space->bytes[PPN_SPACE_THIN] += vm_replica_unreserved_bytes(replica);
    }
}

static void add_images(const struct image_store *store, const struct vm_host *host,
                       struct ppn_space *space)
{
    uint32_t count = 0;
    const struct image *images = image_store_list(store, &count);

    for (uint32_t i = 0; i < count; i++) {
        const struct image *image = &images[i];
        if (image_store_by_hash(store, &image->hash) != image)
            continue; /* another name of the same file */

        bool used = vm_host_uses_image(host, &image->hash);
        space->bytes[used ? PPN_SPACE_IMAGES : PPN_SPACE_UNUSED_IMAGES] += image->allocated_bytes;
    }
}

struct ppn_space node_space(const struct node_flows *flows, uint64_t reserved_bytes)
{
    const struct vm_host *host = node_own_vms_host(flows->own_vms);
    struct ppn_space space = {.bytes[PPN_SPACE_RESERVED] = reserved_bytes};

    vm_space_add(host, &space);
    add_images(node_images_store(flows->images), host, &space);
    if (flows->replicas != NULL)
        add_replicas(node_replicas_store(flows->replicas), &space);
    if (flows->backups != NULL)
        space.bytes[PPN_SPACE_VMS] +=
            node_restore_cache_bytes(flows->backups, &flows->pool->identity.id, NULL);
    return space;
}
