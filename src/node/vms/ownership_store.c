// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "node/vms/ownership_internal.h"
#include "pool/ownership/record.h"
#include "pool/wire/ownership.h"

/* The records share the table META, because 0.2.0 does not open a store with a further table. */
static const char prefix[] = "owner:";

enum {
    PREFIX_SIZE = sizeof(prefix) - 1,
    KEY_SIZE = PREFIX_SIZE + PPN_REQUEST_ID_SIZE,
    REWRITE_S = 10,
    REWRITES_MAX = 1024 /* most rewrites in one iteration of the loop */
};

struct node_ownership_write {
    struct node_ownership *ownership; /* NULL if it was closed while the write was pending */
    struct node_ownership_write *next;
    struct ppn_ownership_record record;
    node_ownership_publish_fn *publish; /* NULL if the table has the record already */
    node_ownership_fn *done;
    void *context;
};

static struct ppn_slice key_of(const struct ppn_request_id *vm, uint8_t key[static KEY_SIZE])
{
    memcpy(key, prefix, PREFIX_SIZE);
    memcpy(key + PREFIX_SIZE, vm->bytes, PPN_REQUEST_ID_SIZE);
    return ppn_slice(key, KEY_SIZE);
}

bool node_ownership_writing(const struct node_ownership *ownership, const struct ppn_request_id *vm)
{
    for (const struct node_ownership_write *at = ownership->writes; at != NULL; at = at->next) {
        if (at->publish != NULL && ppn_request_id_equal(&at->record.vm, vm))
            return true;
    }
    return false;
}

bool node_ownership_stored(const struct node_ownership *ownership, const struct ppn_request_id *vm)
{
    const struct ownership_row *row = ownership_table_row(&ownership->table, vm);
    for (const struct node_ownership_write *at = ownership->writes; at != NULL; at = at->next) {
        if (ppn_request_id_equal(&at->record.vm, vm))
            return false;
    }
    return row != NULL && !row->unwritten;
}

static void write_later(struct node_ownership *ownership, const struct ppn_request_id *vm,
                        struct ppn_duration delay)
{
    struct ownership_row *row = ownership_table_row(&ownership->table, vm);
    if (row == NULL)
        return;
    row->unwritten = true;
    if (delay.ns == 0 || !os_timer_armed(&ownership->rewrite))
        os_timer_after(&ownership->rewrite, delay);
}

static void put(struct node_ownership *ownership, const struct ppn_ownership_record *record)
{
    struct ppn_request_id dropped;
    uint8_t key[KEY_SIZE];
    os_defer(ownership->config.pool->loop, &ownership->changed);
    if (!ownership_table_put(&ownership->table, record, &dropped))
        return;
    struct store_batch batch;
    store_batch_init(&batch);
    store_batch_delete(&batch, STORE_META, key_of(&dropped, key));
    store_commit(ownership->config.pool->store, &batch, NULL, NULL);
}

static void finish(struct node_ownership_write *write, enum ppn_error error)
{
    struct node_ownership *ownership = write->ownership;
    struct ppn_failure failure = {0};
    if (error == PPN_OK) {
        put(ownership, &write->record);
        write->publish(ownership, &write->record);
    } else {
        (void)!ppn_fail(&failure, error, "%s cannot write to its disk: %s",
                        ownership->config.pool->name, ppn_error_text(error));
    }
    /* `rewrite` held back the records of this VM that arrived during the write. */
    const struct ownership_row *row = ownership_table_row(&ownership->table, &write->record.vm);
    if (row != NULL && row->unwritten)
        write_later(ownership, &write->record.vm, ppn_ms(0));
    if (write->done != NULL)
        write->done(write->context, &write->record, error == PPN_OK ? NULL : &failure);
}

static void on_written(void *context, enum ppn_error error)
{
    struct node_ownership_write *write = context;
    struct node_ownership *ownership = write->ownership;
    if (ownership == NULL) {
        free(write);
        return;
    }
    /* After an IO error, the state of the disk is unknown and the daemon exits. Until then, the VM
     * is blocked. */
    if (error == PPN_ERROR_IO) {
        write->ownership = NULL;
        return;
    }
    struct node_ownership_write **at = &ownership->writes;
    while (*at != write)
        at = &(*at)->next;
    *at = write->next;
    if (write->publish != NULL)
        finish(write, error);
    else if (error != PPN_OK)
        write_later(ownership, &write->record.vm, ppn_seconds(REWRITE_S));
    free(write);
}

/* Writes this record or the table's record, whichever is higher, so that the stored record never
 * goes back. */
static struct node_ownership_write *submit(struct node_ownership *ownership,
                                           const struct ppn_ownership_record *record)
{
    uint8_t key[KEY_SIZE], bytes[WIRE_OWNERSHIP_RECORD_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct store_batch batch;
    const struct ppn_ownership_record *had = ownership_table_find(&ownership->table, &record->vm);
    struct node_ownership_write *write = malloc(sizeof(*write));
    if (write == NULL)
        return NULL;
    *write = (struct node_ownership_write){
        .ownership = ownership, .next = ownership->writes, .record = *record};
    ownership->writes = write;
    enum ppn_error error = wire_ownership_record_encode(
        had != NULL && ownership_compare(had, record) > 0 ? had : record, &writer);
    PPN_ASSERT(error == PPN_OK);
    store_batch_init(&batch);
    store_batch_put(&batch, STORE_META, key_of(&record->vm, key), ppn_written(&writer));
    store_commit(ownership->config.pool->store, &batch, on_written, write);
    return write;
}

/* Stores the unwritten rows. It skips a VM for which node_ownership_write is writing a record,
 * because that record may be higher and must not be overwritten. */
static void rewrite(void *context)
{
    struct node_ownership *ownership = context;
    uint32_t submitted = 0;
    for (uint32_t i = 0; i < ownership->table.count; i++) {
        struct ownership_row *row = ownership->table.rows[i];
        if (!row->unwritten || node_ownership_writing(ownership, &row->record.vm))
            continue;
        if (submitted++ == REWRITES_MAX || submit(ownership, &row->record) == NULL) {
            os_timer_after(&ownership->rewrite, ppn_seconds(1));
            return;
        }
        row->unwritten = false;
    }
}

void node_ownership_learn(struct node_ownership *ownership,
                          const struct ppn_ownership_record *record)
{
    put(ownership, record);
    write_later(ownership, &record->vm, ppn_ms(0));
}

enum ppn_error node_ownership_write(struct node_ownership *ownership,
                                    const struct ppn_ownership_record *record,
                                    node_ownership_publish_fn *publish, node_ownership_fn *done,
                                    void *context, struct ppn_failure *failure)
{
    for (const struct node_ownership_write *at = ownership->writes; at != NULL; at = at->next) {
        if (at->publish != NULL && ppn_request_id_equal(&at->record.vm, &record->vm) &&
            ownership_compare(&at->record, record) != 0)
            return ppn_fail(failure, PPN_ERROR_BUSY, "%s; try again",
                            ownership_verdict_text(OWNERSHIP_WRITING));
    }
    struct node_ownership_write *write = submit(ownership, record);
    if (write == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    write->publish = publish;
    write->done = done;
    write->context = context;
    return PPN_OK;
}

void node_ownership_forget(struct node_ownership *ownership, const void *context)
{
    for (struct node_ownership_write *at = ownership->writes; at != NULL; at = at->next) {
        if (at->context == context)
            at->done = NULL;
    }
}

struct loading {
    struct node_ownership *ownership;
    uint32_t unreadable;
};

static bool load(void *context, struct ppn_slice, struct ppn_slice value, enum ppn_error error)
{
    struct loading *loading = context;
    struct ppn_ownership_record record;
    if (error == PPN_OK && wire_ownership_record_decode(value, &record) == PPN_OK)
        put(loading->ownership, &record);
    else
        loading->unreadable++;
    return true;
}

static void tell_changed(void *context)
{
    const struct node_ownership *ownership = context;
    ownership->config.changed(ownership->config.context);
}

enum ppn_error node_ownership_store_open(struct node_ownership *ownership,
                                         struct ppn_failure *failure)
{
    struct node_pool *pool = ownership->config.pool;
    struct loading loading = {ownership, 0};
    os_closure_init(&ownership->changed, tell_changed, ownership);
    os_timer_init(&ownership->rewrite, pool->loop, rewrite, ownership);
    pool->owners = &ownership->table;
    enum ppn_error error =
        store_scan(pool->store, STORE_META, ppn_slice(prefix, PREFIX_SIZE), load, &loading);
    os_defer_cancel(pool->loop, &ownership->changed);
    if (error != PPN_OK)
        return ppn_fail(failure, error, "cannot read the ownership records of the VMs: %s",
                        ppn_error_text(error));
    if (loading.unreadable > 0)
        ppn_log(PPN_LOG_WARN, "owners-unreadable",
                "count=%u text=\"other members will send them again\"", loading.unreadable);
    return PPN_OK;
}

void node_ownership_store_close(struct node_ownership *ownership)
{
    struct node_pool *pool = ownership->config.pool;
    rewrite(ownership);
    while (ownership->writes != NULL) {
        struct node_ownership_write *write = ownership->writes;
        ownership->writes = write->next;
        if (write->ownership == NULL)
            free(write); /* the store has answered, with IO */
        else
            write->ownership = NULL;
    }
    os_timer_stop(&ownership->rewrite);
    os_defer_cancel(pool->loop, &ownership->changed);
    pool->owners = NULL;
    ownership_table_free(&ownership->table);
}
