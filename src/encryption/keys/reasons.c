// SPDX-License-Identifier: ISC
#include "encryption/keys/reasons.h"

#include <stdio.h>
#include <string.h>

#include "host/advice.h"
#include "node/pool/pool.h"

#define WAITS          "waits for its key: "
#define UNLOCK_COMMAND HOST_ADVICE(HOST_ADVICE_PAGE, "sudo ppn unlock --paper")

enum { NAMES_MAX = 40, OWN_NAME_MAX = 24 }; /* so that the command is never cut off */

static void list_helpers(const struct node_pool *pool, const struct keys_view *view,
                         char names[static NAMES_MAX + 1])
{
    char scratch[PPN_FINGERPRINT_TEXT];
    size_t used = 0;
    for (uint32_t i = 1; i < view->member_count; i++) {
        if ((view->members[0].shares >> i & 1) == 0)
            continue;
        const char *name = node_member_name(pool, &view->members[i].id, scratch);
        if (used + strlen(" or ") + strlen(name) > NAMES_MAX) {
            used = 0;
            break;
        }
        used +=
            (size_t)snprintf(names + used, NAMES_MAX + 1 - used, "%s%s", used ? " or " : "", name);
    }
    if (used == 0)
        (void)snprintf(names, NAMES_MAX + 1, "a helper (see ppn encryption)");
}

static const char *short_name(const struct node_pool *pool, const char *otherwise)
{
    return strlen(pool->name) <= OWN_NAME_MAX ? pool->name : otherwise;
}

void node_keys_reason(const struct node_pool *pool, enum keys_why why, const struct keys_view *view,
                      char text[static PPN_REASON_MAX + 1])
{
    const char *name = short_name(pool, "its node");
    char names[NAMES_MAX + 1];
    switch (why) {
    case KEYS_WHY_OFF:
        (void)snprintf(text, PPN_REASON_MAX + 1,
                       WAITS "%.24s knows no key of this pool. With the VM's paper, there: %s",
                       name, UNLOCK_COMMAND);
        return;
    case KEYS_WHY_OUTSIDE:
        (void)snprintf(text, PPN_REASON_MAX + 1,
                       WAITS "this machine is no member, so nobody helps it. With the paper: %s",
                       UNLOCK_COMMAND);
        return;
    case KEYS_WHY_RENTED:
        (void)snprintf(
            text, PPN_REASON_MAX + 1,
            "%.24s is rented, and never gets the key: ppn move takes the VM to a machine "
            "of your own",
            name);
        return;
    case KEYS_WHY_UNSEALED:
        (void)snprintf(text, PPN_REASON_MAX + 1,
                       WAITS "it is sealed, and %.24s is not. ppn nodes says why", name);
        return;
    case KEYS_WHY_AWAY:
        (void)snprintf(text, PPN_REASON_MAX + 1,
                       WAITS "its node is on another network. On a machine at home: ppn unlock "
                             "%.24s; or on it: %s",
                       short_name(pool, "NODE"), UNLOCK_COMMAND);
        return;
    case KEYS_WHY_NO_SHARE:
        (void)snprintf(text, PPN_REASON_MAX + 1,
                       WAITS "no other member can help %.24s. With the paper, there: %s", name,
                       UNLOCK_COMMAND);
        return;
    case KEYS_WHY_SILENCE:
        list_helpers(pool, view, names);
        (void)snprintf(text, PPN_REASON_MAX + 1,
                       WAITS "no helper answers. Switch on %s; or on %.24s: %s", names, name,
                       UNLOCK_COMMAND);
        return;
    }
}

void node_keys_reason_foreign(const struct node_pool *pool, bool holds,
                              char text[static PPN_REASON_MAX + 1])
{
    (void)snprintf(text, PPN_REASON_MAX + 1, WAITS "%s. With that one, on %.24s: %s",
                   holds ? "it was encrypted with another paper than the typed one"
                         : "it was encrypted with the paper of another pool",
                   short_name(pool, "its node"), UNLOCK_COMMAND);
}
