// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_gaps.h"

#include <string.h>

#include "lib/base/json.h"
#include "lib/base/number.h"

void restic_gaps_add(struct restic_gaps *gaps, const char *path)
{
    struct vm_checksum sum;
    uint32_t number, folder;

    if (restic_piece_parse(path, &number, &sum)) {
        gaps->any = gaps->lost[number] = true;
        return;
    }
    if (!restic_path_number(path, "disk/", &folder) ||
        folder >= RESTIC_PIECES_MAX / RESTIC_FOLDER_PIECES)
        return;

    gaps->any = gaps->unnamed = true;
    memset(&gaps->lost[(size_t)folder * RESTIC_FOLDER_PIECES], true, RESTIC_FOLDER_PIECES);
}

json_t *restic_gaps_json(const struct restic_gaps *gaps, uint64_t disk_bytes)
{
    json_t *list = json_array(), *files = json_array();
    uint64_t lost_bytes = 0, start = 0, end = UINT64_MAX;

    for (uint64_t offset = 0; offset < disk_bytes; offset += RESTIC_PIECE_BYTES) {
        if (!gaps->lost[offset >> RESTIC_PIECE_BITS])
            continue;

        if (offset != end && json_array_size(list) < RESTIC_GAPS_MAX) {
            start = offset;
            (void)json_array_append_new(list, json_pack("{s:I}", "offset", (json_int_t)start));
        }
        end = ppn_min(offset + RESTIC_PIECE_BYTES, disk_bytes);
        lost_bytes += end - offset;
        (void)ppn_json_put(json_array_get(list, json_array_size(list) - 1), "bytes",
                           json_integer((json_int_t)(end - start)));
    }

    for (enum vm_firmware_state which = 0; which < VM_FIRMWARE_STATES; which++)
        if (gaps->lost[RESTIC_FIRMWARE_PIECE + which])
            (void)json_array_append_new(files, json_string(vm_firmware_state_kind(which)->piece));

    return json_pack("{s:I, s:o, s:o}", "lost_bytes", (json_int_t)lost_bytes, "gaps", list,
                     "lost_files", files);
}
