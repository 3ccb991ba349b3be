// SPDX-License-Identifier: ISC
/* The sealed passwords in a destination, and the certificate of the key that they are sealed to. */

#include "services/backup/restic/restic_escrow.h"

#include <sodium.h>
#include <string.h>

#include "fuzz.h"
#include "lib/base/json.h"
#include "pool/keys/backup_key.h"

static void try_boxes(const json_t *snapshots)
{
    const struct backup_secret secret = {{8}};
    uint8_t clear[BACKUP_BOX_CLEAR_MAX];
    struct backup_box box;
    json_auto_t *boxes = json_array();

    restic_escrow_boxes(snapshots, boxes);
    for (size_t i = 0; i < json_array_size(boxes); i++) {
        const char *text = json_string_value(json_array_get(boxes, i));
        PPN_ASSERT(ppn_unhex(text, box.bytes, sizeof(box)) == PPN_OK);
        PPN_ASSERT(!backup_box_open(&secret, &box, clear));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    json_auto_t *snapshots = json_loadb((const char *)data, size, 0, NULL);
    struct backup_certificate certificate;
    PPN_ASSERT(sodium_init() >= 0);

    try_boxes(snapshots);
    if (size >= sizeof(certificate)) {
        memcpy(&certificate, data, sizeof(certificate));
        PPN_ASSERT(!backup_certificate_by_recovery_key(&certificate));
    }
    return 0;
}
