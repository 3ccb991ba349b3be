// SPDX-License-Identifier: ISC
/* An app keeps its data in the folder that its recipe names, or else in /srv/NAME. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "services/files/reader/files_guest.h"

/* Uses the folder that the first line of `file` names below `parent`. A folder on a damaged volume
 * counts too, so that the user sees that error. */
static bool take_folder(struct files_guest *guest, const char *parent, const char *file)
{
    char path[FILES_PATH_MAX];
    size_t size = 0;
    char *text = guestfs_pread(guest->g, file, FILES_PATH_MAX / 2, 0, &size);
    if (text == NULL)
        return false;
    (void)snprintf(path, sizeof(path), "%s%.*s", parent, (int)size, text);
    free(text);
    path[strcspn(path, "\n")] = '\0';
    if (strcmp(path, parent) == 0)
        return false;
    enum ppn_error error = files_resolve(guest, "", path, guest->data, &(unsigned){0});
    return error == PPN_ERROR_CORRUPT ||
           (error == PPN_OK && guestfs_is_dir(guest->g, guest->data) == 1);
}

void files_data_find(struct files_guest *guest)
{
    if (guest->windows || files_volumes_enter(guest, "/") == NULL)
        return;
    guest->data_named = take_folder(guest, "/", FILES_RECIPE "/data-folder");
    if (!guest->data_named && !take_folder(guest, "/srv/", FILES_RECIPE "/name"))
        guest->data[0] = '\0';
}

enum ppn_error files_data_send(struct files_guest *guest, const struct files_request *request,
                               const char *path, const struct guestfs_statns *about)
{
    char name[sizeof(request->prefix) + FILES_PATH_MAX];
    if (guest->data[0] == '\0' || guest->alone != NULL || !files_is_within(path, guest->data))
        return ppn_fail(
            &guest->failure, PPN_ERROR_INVALID,
            "that is outside the app's data, so it cannot be restored; download it instead");
    if (!guest->data_named && request->prefix[0] == '\0')
        return ppn_fail(&guest->failure, PPN_ERROR_CONFLICT,
                        "the app no longer has the folder that held its data at that time; "
                        "download the files instead");
    (void)snprintf(name, sizeof(name), "%s%s", guest->data_named ? "" : request->prefix,
                   path + strlen(guest->data));
    if (files_download(guest, request, path, name + strspn(name, "/"), about) == PPN_OK)
        return PPN_OK;
    return ppn_fail(&guest->failure, PPN_ERROR_CORRUPT,
                    "%zu of its entries cannot be read. Try another backup or snapshot, or skip "
                    "them; a download lists them",
                    files_check(guest, path, about, NULL));
}
