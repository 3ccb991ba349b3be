// SPDX-License-Identifier: ISC
/* Stores the members' VM lists in the view. A list is stored only if more than its times has
 * changed, so that idle replicas let the disk rest. Newer times go into a second row, every
 * TIMES_STORED_S, when the member is lost, and when the daemon stops. That row has the digest of the
 * stored list and then the times. Older releases skip it, because its key is longer. A third
 * row exists if the list came from a release that signs removal records. */

#include <string.h>

#include "node/vms/directory_internal.h"
#include "node/vms/vm_times.h"

enum { TIMES_STORED_S = 900, KEY_SIZE = PPN_ID_SIZE + 1 };
enum row { TIMES_ROW = 't', REMOVALS_ROW = 'r' };

static struct ppn_slice row_key(const struct ppn_node_id *id, enum row row,
                                uint8_t key[static KEY_SIZE])
{
    memcpy(key, id->bytes, PPN_ID_SIZE);
    key[PPN_ID_SIZE] = (uint8_t)row;
    return ppn_slice(key, KEY_SIZE);
}

void node_directory_store_list(struct list *list, struct ppn_slice bytes)
{
    struct store *store = list->directory->pool->store;
    uint8_t key[KEY_SIZE];
    store_view_delete(store, STORE_VIEW_VMS, row_key(&list->id, TIMES_ROW, key));
    store_view_put(store, STORE_VIEW_VMS, ppn_slice(list->id.bytes, PPN_ID_SIZE), bytes);

    list->stored_digest = list->digest;
    list->times_unstored = false;
}

void node_directory_delete_list(struct node_directory *directory, const struct ppn_node_id *id)
{
    uint8_t key[KEY_SIZE];
    store_view_delete(directory->pool->store, STORE_VIEW_VMS, row_key(id, TIMES_ROW, key));
    store_view_delete(directory->pool->store, STORE_VIEW_VMS, row_key(id, REMOVALS_ROW, key));
    store_view_delete(directory->pool->store, STORE_VIEW_VMS, ppn_slice(id->bytes, PPN_ID_SIZE));
}

void node_directory_store_times(struct list *list)
{
    uint8_t key[KEY_SIZE], bytes[sizeof(uint64_t) + ((size_t)PPN_VMS_MAX * WIRE_VM_TIME_SIZE)];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    if (!list->times_unstored)
        return;

    ppn_write_u64(&writer, list->stored_digest);
    for (uint32_t i = 0; i < list->count; i++)
        node_vm_times_write(&writer, &list->infos[i]);
    store_view_put(list->directory->pool->store, STORE_VIEW_VMS, row_key(&list->id, TIMES_ROW, key),
                   ppn_written(&writer));
    list->times_unstored = false;
}

void node_directory_store_all_times(void *context)
{
    const struct node_directory *directory = context;
    for (struct list *list = directory->lists; list != NULL; list = list->next)
        node_directory_store_times(list);
}

void node_directory_store_times_later(struct list *list)
{
    list->times_unstored = true;
    if (!os_timer_armed(&list->directory->store_times))
        os_timer_after(&list->directory->store_times, ppn_seconds(TIMES_STORED_S));
}

static void restore_times(void *context, struct ppn_slice row)
{
    struct list *list = context;
    if (row.size < sizeof(uint64_t) || ppn_read_u64(row.data) != list->stored_digest)
        return;

    struct ppn_slice times = ppn_slice(row.data + sizeof(uint64_t), row.size - sizeof(uint64_t));
    for (uint32_t i = 0; i < list->count; i++)
        (void)node_vm_times_apply(times, &list->infos[i]);
}

/* Without the row, the list keeps its own, older times. */
void node_directory_restore_times(struct list *list)
{
    uint8_t key[KEY_SIZE];
    (void)!store_get(list->directory->pool->store, STORE_VIEW_VMS,
                     row_key(&list->id, TIMES_ROW, key), restore_times, list);
}

bool node_directory_records_removals(const struct list *list)
{
    return node_member_has_features(list->directory->pool, &list->id, PPN_FEATURE_REMOVAL_RECORDS);
}

void node_directory_store_features(struct list *list)
{
    struct store *store = list->directory->pool->store;
    uint8_t key[KEY_SIZE];
    if (list->records_removals == node_directory_records_removals(list))
        return;

    list->records_removals = !list->records_removals;
    if (list->records_removals)
        store_view_put(store, STORE_VIEW_VMS, row_key(&list->id, REMOVALS_ROW, key),
                       ppn_slice("\1", 1));
    else
        store_view_delete(store, STORE_VIEW_VMS, row_key(&list->id, REMOVALS_ROW, key));
}

static void restore_features(void *context, struct ppn_slice)
{
    struct list *list = context;
    list->records_removals = true;
}

void node_directory_restore_features(struct list *list)
{
    uint8_t key[KEY_SIZE];
    (void)!store_get(list->directory->pool->store, STORE_VIEW_VMS,
                     row_key(&list->id, REMOVALS_ROW, key), restore_features, list);
}
