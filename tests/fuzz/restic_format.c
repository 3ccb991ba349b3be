// SPDX-License-Identifier: ISC
/* The files and listings of a repository. The input is sealed first, so that it passes the tag. */

#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "services/backup/restic/restic_gaps.h"
#include "services/backup/restic/restic_objects.h"
#include "services/backup/restic/restic_uploads.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct restic_gaps gaps;
    struct restic_secret secret = {{1}, {2}, {3}};
    struct ppn_slice input = ppn_slice(data, size);
    struct restic_bytes file = {0}, plain = {0};
    struct restic_blob blob = {.id = restic_hash(input)};
    struct restic_object object;

    restic_seal(&secret, input,
                memset(restic_bytes_grow(&file, size + RESTIC_SEAL_BYTES), 0, RESTIC_NONCE_BYTES));
    PPN_ASSERT(restic_blob_open(&secret, &blob, restic_slice(&file), &plain) && plain.size == size);

    json_auto_t *document = restic_document_open(&secret, restic_slice(&file));
    if (restic_blob_read(document, &blob))
        PPN_ASSERT(
            restic_blob_open(&secret, &blob, restic_blob_in(&blob, restic_slice(&file)), &plain) ||
            plain.size == size);
    (void)restic_secret_read(document, &secret);
    (void)restic_object_parse(input, (unsigned)(size % 5), &object);

    char id[RESTIC_ID_TEXT];
    int64_t unix_ms;
    if (restic_upload_parse(input, id, &unix_ms))
        PPN_ASSERT(restic_id_valid(id) && unix_ms > 0);

    *(char *)restic_bytes_grow(&plain, 1) = '\0';
    restic_gaps_add(&gaps, (const char *)plain.data);
    free(file.data);
    free(plain.data);
    return 0;
}
