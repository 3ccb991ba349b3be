// SPDX-License-Identifier: ISC
#include "node/keys/reasons.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/step.h"
#include "node/pool/pool.h"

#define WAITS "waits for its key: "

enum { NAMES_MAX = 36, OWN_NAME_MAX = 24 }; /* so that the command is never cut off */

/* Lists this machine's helpers. Returns false if there are none, or their names are too long. */
static bool list_helpers(const struct node_pool *pool, const struct keys_view *view,
                         char names[static NAMES_MAX + 1])
{
    char scratch[PPN_FINGERPRINT_TEXT];
    size_t used = 0;
    for (uint32_t i = 1; i < view->member_count; i++) {
        if ((view->members[0].shares >> i & 1) == 0)
            continue;
        const char *name = node_member_name(pool, &view->members[i].id, scratch);
        if (used + strlen(" or ") + strlen(name) > NAMES_MAX)
            return false;
        used +=
            (size_t)snprintf(names + used, NAMES_MAX + 1 - used, "%s%s", used ? " or " : "", name);
    }
    return used > 0;
}

static const char *short_name(const struct node_pool *pool, const char *otherwise)
{
    return strlen(pool->name) <= OWN_NAME_MAX ? pool->name : otherwise;
}

struct ppn_advice node_keys_reason(const struct node_pool *pool, enum keys_why why,
                                   const struct keys_view *view,
                                   char text[static PPN_REASON_MAX + 1])
{
    const size_t capacity = PPN_REASON_MAX + 1;
    const char *name = short_name(pool, "its machine");
    struct ppn_advice advice = PPN_NEXT(UNLOCK_PHRASE, pool->name);
    char names[NAMES_MAX + 1];
    switch (why) {
    case KEYS_WHY_OFF:
        ppn_advise(text, capacity, &advice,
                   WAITS
                   "%.24s has no key for this pool. Enter the VM's recovery phrase there: {next}",
                   name);
        break;
    case KEYS_WHY_OUTSIDE:
        ppn_advise(text, capacity, &advice,
                   WAITS "this machine is not a member, so it has no helpers. Enter the recovery "
                         "phrase: {next}");
        break;
    case KEYS_WHY_RENTED:
        advice = PPN_NEXT(MOVE_AWAY);
        ppn_advise(text, capacity, &advice,
                   "%.24s is rented, and never gets the key: use {next} to move the VM to a "
                   "machine of your own",
                   name);
        break;
    case KEYS_WHY_UNSEALED:
        advice = PPN_NEXT(LIST_NODES);
        ppn_advise(text, capacity, &advice,
                   WAITS "it is sealed, and %.24s is not. {next} shows why", name);
        break;
    case KEYS_WHY_AWAY:
        advice = PPN_NEXT_OR(PPN_STEP(UNLOCK, short_name(pool, NULL)), advice.next);
        ppn_advise(text, capacity, &advice,
                   WAITS "its machine is on another network. Use {next} on another machine, or "
                         "{other} there");
        break;
    case KEYS_WHY_NO_SHARE:
        ppn_advise(text, capacity, &advice,
                   WAITS "no other member can help %.24s. Enter the recovery phrase there: {next}",
                   name);
        break;
    case KEYS_WHY_SILENCE:
        if (list_helpers(pool, view, names)) {
            ppn_advise(text, capacity, &advice,
                       WAITS "no helper answers. Switch on %s, or use this on %.24s: {next}", names,
                       name);
            break;
        }
        advice.other = PPN_STEP(SHOW_ENCRYPTION);
        ppn_advise(
            text, capacity, &advice,
            WAITS
            "no helper answers. Switch on a helper (see {other}), or use this on %.24s: {next}",
            name);
        break;
    }
    return advice;
}

struct ppn_advice node_keys_reason_foreign(const struct node_pool *pool, bool holds,
                                           char text[static PPN_REASON_MAX + 1])
{
    struct ppn_advice advice = PPN_NEXT(UNLOCK_PHRASE, pool->name);
    ppn_advise(text, PPN_REASON_MAX + 1, &advice, WAITS "%s. Enter that one on %.24s: {next}",
               holds ? "its recovery phrase differs from the one entered"
                     : "it was encrypted with the recovery phrase of another pool",
               short_name(pool, "its machine"));
    return advice;
}
