// SPDX-License-Identifier: ISC
/* Destinations as users type them, and what a repository contains: tags, the paths of pieces, and
 * errors. */

#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "services/backup/restic/restic_error.h"
#include "services/backup/restic/restic_pieces.h"
#include "services/backup/restic/restic_snapshot.h"

static void read_json(const char *text)
{
    static struct restic_repository repo, repo_again;
    struct restic_snapshot snapshot, again;
    json_t *object = json_loads(text, 0, NULL);
    if (restic_snapshot_read(object, &snapshot)) {
        json_t *written = restic_snapshot_json(&snapshot);
        PPN_ASSERT(restic_snapshot_read(written, &again) && again.complete == snapshot.complete &&
                   again.unix_ms == snapshot.unix_ms);
        json_decref(written);
    }
    if (restic_repository_read(object, &repo)) {
        json_t *written = restic_repository_json(&repo);
        PPN_ASSERT(restic_repository_read(written, &repo_again) &&
                   strcmp(repo.password, repo_again.password) == 0);
        json_decref(written);
    }
    json_decref(object);
}

static void explain(const char *text)
{
    static const struct restic_repository repo = {.password = "hunter2"};
    struct ppn_failure failure;
    char words[RESTIC_WORDS_MAX + 1];
    (void)restic_error_is_final(&repo, ppn_slice(text, strlen(text)), false);
    PPN_ASSERT(restic_error_explain(&(struct restic_output){&repo, "n", text, "", text}, words,
                                    &failure) != PPN_OK);
    PPN_ASSERT(strstr(failure.text, "hunter2") == NULL && strchr(failure.text, '\n') == NULL);
}

static bool is_id(void *, struct ppn_slice id)
{
    return id.size == 2 * sizeof(struct ppn_hash);
}

static void read_folder(struct ppn_slice text)
{
    static struct restic_pieces pieces;
    uint32_t count = restic_pieces_add_folder(&pieces, 0, text, is_id, NULL);
    PPN_ASSERT(pieces.end <= RESTIC_FOLDER_PIECES && (count == 0 || pieces.end > 0));
    restic_pieces_cut(&pieces, 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct restic_location location, again;
    struct vm_checksum sum;
    uint32_t number;
    char path[RESTIC_PIECE_PATH];
    size_t file_bytes;
    char *text = strndup((const char *)data, size);
    if (restic_location_parse(text, "here", &location, NULL) == PPN_OK) {
        PPN_ASSERT(restic_location_parse(location.text, "", &again, NULL) == PPN_OK);
        PPN_ASSERT(strcmp(location.text, again.text) == 0 &&
                   strcmp(location.path, again.path) == 0);
        PPN_ASSERT(strcmp(location.as_of, again.as_of) == 0);
        PPN_ASSERT(location.host[0] != '-' && location.user[0] != '-');
        PPN_ASSERT(strpbrk(location.user, "'\", ") == NULL);
        PPN_ASSERT(restic_location_check_new(text, &location, NULL) == PPN_OK ||
                   location.path[0] != '\0');
    }
    PPN_ASSERT(!restic_piece_parse(text, &number, &sum) || number < RESTIC_PIECES_END);
    if (size >= RESTIC_TAR_BLOCK && restic_tar_parse(data, path, &file_bytes))
        PPN_ASSERT(file_bytes <= RESTIC_PIECE_BYTES && strlen(path) < sizeof(path));
    if (restic_piece_mentioned(text, path) != NULL)
        PPN_ASSERT(strstr(text, path) != NULL);
    read_folder(ppn_slice(text, strlen(text)));
    read_json(text);
    explain(text);
    free(text);
    return 0;
}
