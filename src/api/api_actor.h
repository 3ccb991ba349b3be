// SPDX-License-Identifier: ISC
#pragma once

/* Identifies the user of a local request, for the history: "cli:anna", "web:anna", "device:phone".
 * The kernel names the user. The header PPN-Actor only says that the user came through the web
 * page. It may name a device only on the socket that is reserved for the devices' ppn-web, or in a
 * command that ppn-node itself runs for one (devices/passkey/approved.h). */

#include <stdbool.h>

#include "base/name.h"

#define API_ACTOR_HEADER "PPN-Actor"

enum { API_ACTOR_VIA_MAX = 6, API_ACTOR_WHO_MAX = PPN_NAME_MAX };

struct api_actor {
    char via[API_ACTOR_VIA_MAX + 1]; /* "cli", "web" or "device"; "": nobody is known */
    char who[API_ACTOR_WHO_MAX + 1];
    bool personal; /* a person's device, which the header names as "person:NAME"; not stored */
    bool owner;    /* likewise "owner:NAME": a device that makes use of the right `owner` */
    bool trusted;  /* likewise "trusted:NAME", only from ppn-node's user: it has shown authority */
};

/* `header` may be NULL. Behind sudo the user is the one who logged in, where the kernel knows it. */
struct api_actor api_actor_of_socket(int fd, const char *header, bool for_devices);

/* Validates an actor from a member or from the disk. False: it is invalid, or a text is NULL. */
bool api_actor_read(const char *via, const char *who, struct api_actor *actor);
