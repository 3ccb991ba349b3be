// SPDX-License-Identifier: ISC
#include "vm/replica/vm_replica_pack.h"

#include <sodium.h>
#include <string.h>

#include "vm/disk/vm_pack.h"
#include "vm/host/state/vm_file.h"

static const char magic[] = "ppn-pack-1\n";

/* Cuts `size` bytes off the front of `rest`. Returns false if fewer are left. */
static bool take(struct ppn_slice *rest, uint64_t size, struct ppn_slice *taken)
{
    if (size > rest->size)
        return false;
    *taken = ppn_slice(rest->data, size);
    *rest = ppn_slice(rest->data + size, rest->size - size);
    return true;
}

static bool split(struct ppn_slice rest, struct ppn_slice *record, struct vm_replica_pack *pack)
{
    struct ppn_slice bytes;
    struct vm_pack_entry entry;
    if (!take(&rest, strlen(magic), &bytes) || memcmp(bytes.data, magic, bytes.size) != 0)
        return false;
    while (take(&rest, VM_PACK_ENTRY, &bytes) && !vm_pack_entry_parse(bytes.data, &entry) &&
           take(&rest, entry.size, &bytes)) {
        if (!entry.name[0])
            return rest.size == 0;
        if (strcmp(entry.name, VM_FILE_NAME) == 0)
            *record = bytes;
        else if (strcmp(entry.name, "seed.img") == 0)
            pack->seed = bytes;
        else if (vm_firmware_state_named(entry.name) < VM_FIRMWARE_STATES)
            pack->firmware[vm_firmware_state_named(entry.name)] = bytes;
    }
    return false;
}

enum ppn_error vm_replica_pack_parse(struct ppn_slice bytes, const struct ppn_request_id *id,
                                     struct vm_replica_pack *pack, struct ppn_failure *failure)
{
    struct ppn_slice record = {0};
    memset(pack, 0, sizeof(*pack));
    if (bytes.size > VM_REPLICA_PACK_MAX || !split(bytes, &record, pack) || record.size == 0 ||
        record.size >= VM_FILE_MAX || pack->seed.size == 0)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the VM's record or seed is damaged or cut off");
    (void)crypto_generichash(pack->hash.bytes, PPN_HASH_SIZE, bytes.data, bytes.size, NULL, 0);
    enum ppn_error error = vm_file_parse(record, &pack->record, failure);
    if (error)
        return error;
    if (!ppn_request_id_equal(&pack->record.id, id))
        return ppn_fail(failure, PPN_ERROR_INVALID, "the record belongs to another VM");
    for (enum vm_firmware_state which = 0; which < VM_FIRMWARE_STATES; which++)
        if (vm_firmware_state_wanted(which, &pack->record.config.demand) &&
            !vm_firmware_state_complete(which, pack->firmware[which]))
            return ppn_fail(failure, PPN_ERROR_INVALID,
                            "the file with the VM's %s is missing or cut off",
                            vm_firmware_state_kind(which)->what);
    return PPN_OK;
}
