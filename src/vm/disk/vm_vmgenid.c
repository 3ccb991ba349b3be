// SPDX-License-Identifier: ISC
#include "vm/disk/vm_vmgenid.h"

#include <sodium.h>

#include "lib/base/slice.h"

/* The epoch since which the VM has changed owners only by moves. */
static uint64_t first_epoch(const struct vm_record *record)
{
    uint64_t epoch = ppn_vm_epoch(&record->ownership);
    return record->moves.last_epoch == epoch ? record->moves.first_epoch : epoch;
}

void vm_vmgenid_note_move(struct vm_record *record, uint64_t epoch)
{
    record->moves = (struct vm_epochs){.first_epoch = first_epoch(record), .last_epoch = epoch};
}

struct ppn_request_id vm_vmgenid(const struct vm_record *record,
                                 const struct vm_snapshots *snapshots)
{
    /* An interrupted revert may already have changed the disk. */
    bool reverting = !ppn_all_zero(snapshots->reverting.bytes, PPN_REQUEST_ID_SIZE);
    const struct ppn_request_id *revert = reverting ? &snapshots->reverting : &snapshots->reverted;

    uint8_t facts[2 * sizeof(struct ppn_request_id) + sizeof(uint64_t)];
    struct ppn_writer writer = ppn_writer(facts, sizeof(facts));
    ppn_write(&writer, ppn_slice(record->id.bytes, PPN_REQUEST_ID_SIZE));
    ppn_write_u64(&writer, first_epoch(record));
    ppn_write(&writer, ppn_slice(revert->bytes, PPN_REQUEST_ID_SIZE));

    struct ppn_request_id id;
    crypto_generichash(id.bytes, sizeof(id.bytes), facts, sizeof(facts), NULL, 0);
    return id;
}

struct ppn_request_id vm_vmgenid_read(const struct vm_record *record, const char *directory)
{
    static struct vm_snapshots snapshots;

    if (vm_snapshots_read(directory, &snapshots, NULL) != PPN_OK)
        randombytes_buf(snapshots.reverting.bytes, PPN_REQUEST_ID_SIZE);
    return vm_vmgenid(record, &snapshots);
}
