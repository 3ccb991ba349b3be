// SPDX-License-Identifier: ISC
#pragma once

/* Who asks on a socket of this machine, for the history: "cli:anna", "web:anna" or "device:phone".
 * The kernel names the user. The header PPN-Actor only tells that the user came through the page,
 * and names a device only on the socket that nobody but the devices' ppn-web can open. */

#include <stdbool.h>

#include "base/name.h"

#define API_ACTOR_HEADER "PPN-Actor"

enum { API_ACTOR_VIA_MAX = 6, API_ACTOR_WHO_MAX = PPN_NAME_MAX };

struct api_actor {
    char via[API_ACTOR_VIA_MAX + 1]; /* "cli", "web" or "device"; "": nobody is known */
    char who[API_ACTOR_WHO_MAX + 1];
};

/* `header` may be NULL. Behind sudo the user is the one who logged in, where the kernel knows it. */
struct api_actor api_actor_of_socket(int fd, const char *header, bool for_devices);

/* Takes the words of another member, or of the disk. False: they are no actor. Each may be NULL. */
bool api_actor_read(const char *via, const char *who, struct api_actor *actor);
