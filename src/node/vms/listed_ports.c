// SPDX-License-Identifier: ISC
#include "node/vms/listed_ports.h"

#include "node/vms/directory_internal.h"

void node_directory_listed_ports(const struct node_directory *directory,
                                 const struct ppn_node_id *id, const struct ppn_request_id *vm,
                                 node_publication_fn *fn, void *context)
{
    const struct list *list = directory->lists;
    while (list != NULL && !ppn_node_id_equal(&list->id, id))
        list = list->next;
    for (uint32_t i = 0; list != NULL && i < list->publication_count; i++) {
        if (ppn_request_id_equal(&list->publications[i].vm, vm))
            fn(context, &list->publications[i], id);
    }
}
