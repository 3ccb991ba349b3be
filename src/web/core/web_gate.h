// SPDX-License-Identifier: ISC
#pragma once

/* Authenticates and authorises the requests to ppn-web. Pure: the caller supplies the time and the
 * random secrets.
 *
 *   link ──sign in, once──> session (a token) ──> ticket ──once──> one WebSocket
 *
 * A gate serves either the owner, who needs a link, or devices, known by their source address. A
 * device's sessions and tickets are valid only from that address, and end when its entry changes.
 * Nothing is allocated.
 *
 * A program on a device needs neither a session nor a ticket, because those only keep other
 * websites out. It sends the header PPN-Client instead. A browser adds that header to a cross-site
 * request only after a CORS preflight, which is always refused.
 *
 * Without TLS, a device that `needs_tls` gets only static files, unless a program sends the request.
 * A script in a browser can add PPN-Client to a request for its own site, but cannot leave out the
 * Origin header of a change. */

#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/name.h"
#include "lib/base/time.h"
#include "web/core/web_route.h"

enum {
    WEB_SECRET_SIZE = 16,
    WEB_SECRET_TEXT = 2 * WEB_SECRET_SIZE + 1,
    WEB_LINK_SECONDS = 600,
    WEB_TICKET_SECONDS = 30,
    WEB_LINKS_MAX = 16,    /* unused links; for these limits, a new item evicts the oldest */
    WEB_SESSIONS_MAX = 32, /* per visitor, evicted by their last use */
    WEB_TICKETS_MAX = 16,  /* per visitor */
    WEB_DEVICES_MAX = 64,
    WEB_ADDRESSES_MAX = 2, /* per device */
    WEB_DEVICE_ID_MAX = 64,
    WEB_HOSTS_MAX = 6,
    WEB_HOST_MAX = 63
};

struct web_secret {
    uint8_t bytes[WEB_SECRET_SIZE];
};

/* The owner, or a device. Unused bytes must be zero. */
struct web_visitor {
    char name[PPN_NAME_MAX + 1];
    char id[WEB_DEVICE_ID_MAX + 1];
    enum web_right right;
    uint8_t addresses[WEB_ADDRESSES_MAX][16];
    bool needs_tls; /* in its browser; a change of this ends no session */
};

struct web_slot {
    struct web_secret secret;
    bool taken;
    struct ppn_instant since;
};

struct web_account {
    struct web_visitor visitor;
    uint64_t serial; /* 0 if the slot is free; a serial is never reused */
    struct web_slot sessions[WEB_SESSIONS_MAX], tickets[WEB_TICKETS_MAX];
};

/* All zeros is a gate for devices, with no device yet. */
struct web_gate {
    bool for_owner;
    bool tls_only; /* a request without TLS gets only static files */
    char hosts[WEB_HOSTS_MAX][WEB_HOST_MAX + 1];
    struct web_slot links[WEB_LINKS_MAX];
    struct web_secret local_codes[WEB_LINKS_MAX];
    struct web_account accounts[WEB_DEVICES_MAX];
    uint64_t last_serial;
};

/* Headers that are missing are NULL. */
struct web_request {
    const char *method, *target;
    const char *host, *origin, *authorization;
    uint8_t source[16];
    bool tls;
    bool names_client; /* it has the header PPN-Client */
    bool from_ppn;     /* ppn sent it; up to 0.6.0, it sends an Origin, unlike other programs */
};

struct web_verdict {
    enum web_handler handler; /* WEB_HANDLER_NONE if refused; see `status` and `failure` */
    unsigned status;
    struct ppn_failure failure;
    bool as_owner;     /* a device is using its `owner` permission */
    bool from_browser; /* the web UI sent it, and it is not for a static file */
    bool reports_tls;  /* the daemon must learn that this device's browser uses HTTPS */
};

void web_gate_set_owner(struct web_gate *gate, const char *name);
/* Adds a value that is accepted in the Host header. */
void web_gate_add_host(struct web_gate *gate, const char *host);
bool web_gate_knows_host(const struct web_gate *gate, const char *host);

/* Replaces all devices. A device keeps its serial only if nothing but `needs_tls` has changed. */
void web_gate_set_devices(struct web_gate *gate, const struct web_visitor *devices, uint32_t count);
/* Finds the account of an address, or NULL. Valid until the next web_gate_set_devices. */
struct web_account *web_gate_account(struct web_gate *gate, const uint8_t source[static 16]);

/* A link has two codes, and using either invalidates both. `local_code` goes on a browser's command
 * line, which other users can read, so it is valid only on a connection of the owner's own user. */
void web_gate_add_link(struct web_gate *gate, struct web_secret code, struct web_secret local_code,
                       struct ppn_instant now);

/* Decides on a request. For a console, this uses up the ticket. */
struct web_verdict web_gate_decide(struct web_gate *gate, const struct web_request *request,
                                   struct ppn_instant now);

struct web_sign_in {
    const char *code; /* may be NULL */
    bool same_user;
    struct web_secret token; /* for the new session */
};

/* Opens a session, after WEB_HANDLER_SIGN_IN. Fails with UNAUTHORIZED if the code is wrong, used or
 * expired. */
enum ppn_error web_gate_sign_in(struct web_gate *gate, struct web_account *account,
                                const struct web_sign_in *sign_in, struct ppn_instant now,
                                struct ppn_failure *failure) PPN_CHECK;
/* Call this after WEB_HANDLER_TICKET. */
void web_gate_add_ticket(struct web_account *account, struct web_secret ticket,
                         struct ppn_instant now);
