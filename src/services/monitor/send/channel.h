// SPDX-License-Identifier: ISC
#pragma once

/* A channel as JSON: the body of POST /v1/alerts/NAME, the value of the shared setting
 * "alerts/NAME", and what ppn-alert gets. Its address and its secret are never shown. */

#include <jansson.h>
#include <stdint.h>

#include "lib/base/error.h"

enum {
    ALERT_URL_MAX = 1023,
    ALERT_ADDRESS_MAX = 254,
    ALERT_SECRET_MAX = 1023,
    ALERT_CA_MAX = 16 * 1024,
    ALERT_WHERE_MAX = 383
};

enum alert_channel_type { ALERT_MAIL, ALERT_NTFY, ALERT_WEBHOOK };

/* The texts are borrowed from the JSON; "" stands for an absent one. */
struct alert_channel {
    enum alert_channel_type type;
    const char *type_name;
    const char *url;    /* mail: smtp:// with STARTTLS, or smtps:// */
    const char *secret; /* a password, or a bearer token */
    const char *to, *from, *user;
    const char *ca; /* PEM; replaces the system's certificate authorities */
    uint32_t silent_s;
    bool allow_rented; /* the owner has agreed that rented machines get the mail password */
    bool exposed;      /* a rented machine had the mail password without that consent */
};

/* The keys of those two flags. Only the daemon sets them, so a strict read refuses them. */
#define ALERT_ALLOW_RENTED "allow_rented"
#define ALERT_EXPOSED      "exposed"

/* A mail password usually opens the mailbox too, and with it the resets of other passwords. */
static inline bool alert_channel_has_login(const struct alert_channel *channel)
{
    return channel->type == ALERT_MAIL && channel->secret[0] != '\0';
}

/* Unknown fields are an error only if `strict`, since a later version may have stored them. So is
 * a host with leading zeros, since an earlier one may have. The failure quotes no secret. */
enum ppn_error alert_channel_read(const json_t *object, bool strict, struct alert_channel *channel,
                                  struct ppn_failure *failure) PPN_CHECK;
/* Writes a description for users: the recipient and the server, without the path of a URL, which is
 * a secret. */
void alert_channel_where(const struct alert_channel *channel,
                         char text[static ALERT_WHERE_MAX + 1]);
