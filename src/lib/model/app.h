// SPDX-License-Identifier: ISC
#pragma once

/* The data that the hosts keep about an app and about a guest's updates. The app's recipe is on the
 * guest's disk. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/advice_packed.h"
#include "lib/base/name.h"

enum { PPN_APP_ADDRESS_MAX = 15, PPN_APP_URL_TEXT = 96, PPN_UPDATE_NOTE_MAX = 159 };

/* The values of these enums are sent to other nodes, so add new ones at the end. */
enum ppn_update_schedule { PPN_UPDATE_OFF, PPN_UPDATE_NIGHTLY };
enum ppn_update_result { PPN_UPDATE_NONE, PPN_UPDATE_DONE, PPN_UPDATE_REVERTED, PPN_UPDATE_FAILED };
enum ppn_health {
    PPN_HEALTH_NONE, /* the VM is not an app, or is not running */
    PPN_HEALTH_STARTING,
    PPN_HEALTH_OK,
    PPN_HEALTH_FAILED
};

/* All zeros means a plain VM without automatic updates. */
struct ppn_app {
    char name[PPN_NAME_MAX + 1];           /* the name of the recipe */
    char address[PPN_APP_ADDRESS_MAX + 1]; /* "https", "http:8080", "smb", or "" */
    enum ppn_update_schedule update;       /* a plain VM may have a schedule too */
};

struct ppn_last_update {
    int64_t unix_ms; /* when the update ended, or 0 if there was none */
    enum ppn_update_result result;
    char note[PPN_UPDATE_NOTE_MAX + 1]; /* why the update was reverted or failed */
    struct ppn_packed_advice advice;
};

static inline bool ppn_app_is_set(const struct ppn_app *app)
{
    return app->name[0] != '\0' || app->address[0] != '\0' || app->update != PPN_UPDATE_OFF;
}

/* Whether the text is "smb", or "http" or "https" with an optional ":PORT". */
bool ppn_app_address_valid(const char *text);

/* Writes "https://VM.ppn", "http://VM.ppn:8080" or "\\VM.ppn". It writes "" for an invalid address,
 * so that a member cannot make the web UI link to an arbitrary URL. */
void ppn_app_url(const struct ppn_app *app, const char *vm, char text[static PPN_APP_URL_TEXT]);
