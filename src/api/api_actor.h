// SPDX-License-Identifier: ISC
#pragma once

/* Identifies the user of a local request, for the history: "cli:anna", "web:anna", "device:phone".
 * The user's name comes from the kernel. The header PPN-Actor only says that the user came through
 * the web UI. The header may name a device in two cases only: on the socket that is reserved for
 * the devices' ppn-web, or in a command that ppn-node itself runs for a device
 * (services/devices/passkey/approved.h). */

#include <stdbool.h>

#include "lib/base/name.h"

#define API_ACTOR_HEADER "PPN-Actor"

enum { API_ACTOR_VIA_MAX = 6, API_ACTOR_WHO_MAX = PPN_NAME_MAX };

struct api_actor {
    char via[API_ACTOR_VIA_MAX + 1]; /* "cli", "web" or "device", or "" if the actor is unknown */
    char who[API_ACTOR_WHO_MAX + 1];
    bool personal; /* a person's device, which the header names as "person:NAME"; not stored */
    bool owner;    /* a device using its `owner` permission ("owner:NAME"); not stored */
    /* A device that has proven its authority over sealed machines ("trusted:NAME"); not stored.
     * Only ppn-node's own user may claim this. */
    bool trusted;
};

/* `header` may be NULL. Under sudo, the user is the one who logged in, if the kernel knows that. */
struct api_actor api_actor_of_socket(int fd, const char *header, bool for_devices);

/* Validates an actor that came from a member or from the disk. Returns false if it is invalid, or
 * if a string is NULL. */
bool api_actor_read(const char *via, const char *who, struct api_actor *actor);
