// SPDX-License-Identifier: ISC
/* Places as people type them, and what a repository says: tags and the paths of pieces. */

#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "restic/restic_pieces.h"
#include "restic/restic_snapshot.h"

static void read_json(const char *text)
{
    static struct restic_place place, place_again;
    struct restic_snapshot snapshot, again;
    json_t *object = json_loads(text, 0, NULL);
    if (restic_snapshot_read(object, &snapshot)) {
        json_t *written = restic_snapshot_json(&snapshot);
        PPN_ASSERT(restic_snapshot_read(written, &again) && again.complete == snapshot.complete &&
                   again.unix_ms == snapshot.unix_ms);
        json_decref(written);
    }
    if (restic_place_read(object, &place)) {
        json_t *written = restic_place_json(&place);
        PPN_ASSERT(restic_place_read(written, &place_again) &&
                   strcmp(place.password, place_again.password) == 0);
        json_decref(written);
    }
    json_decref(object);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct restic_location location, again;
    struct vm_sum sum;
    uint32_t number;
    char *text = strndup((const char *)data, size);
    if (restic_location_parse(text, "here", &location, NULL) == PPN_OK) {
        PPN_ASSERT(restic_location_parse(location.text, "", &again, NULL) == PPN_OK);
        PPN_ASSERT(strcmp(location.text, again.text) == 0 &&
                   strcmp(location.path, again.path) == 0);
        PPN_ASSERT(location.host[0] != '-' && location.user[0] != '-');
    }
    PPN_ASSERT(!restic_piece_parse(text, &number, &sum) || number < RESTIC_PIECES_END);
    read_json(text);
    free(text);
    return 0;
}
