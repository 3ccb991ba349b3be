// SPDX-License-Identifier: ISC
#pragma once

/* Decides which release feed a pool accepts, and which member checks it when. A *check* fetches the
 * feed, and then the release if a machine needs it and no live member has it. Each member shares a
 * record of its last check, which includes the newest feed that it knows. Only that member writes
 * its record.
 *
 *   idle -> fetching the feed -> downloading -> verifying -> idle; a fault leads back to idle
 *
 * Invariants:
 * 1. No member contacts a server unless the feed's setting exists, and the log approves it.
 * 2. Each member verifies the shared feeds itself, and uses the newest. A refused feed is not kept.
 *    If the newest feed disappears from the records, a member that has it shares it again.
 * 3. A release is offered only while its feed is valid and a live member has the verified file. A
 *    release that the owner has withdrawn is downloaded only after they have approved it again.
 * 4. Nothing here approves a release.
 *
 * docs/reference/releases.md has the table of failures. */

#include "services/upgrade/core/feed_signature.h"

/* The pause is longer than a reboot, so that other members do not download a release that the
 * rebooting member already has. */
enum { FEED_DAY_S = 86400, FEED_PAUSE_S = 600, FEED_SILENT_DAYS = 3 };

/* The numbers of both enums are sent to other members, so they must not change. */
enum feed_held { FEED_HELD_NOT, FEED_HELD_PART, FEED_HELD_COMPLETE };
enum feed_fault {
    FEED_GOOD,
    FEED_UNREACHABLE,
    FEED_MALFORMED,
    FEED_FORGED,
    FEED_EXPIRED,
    FEED_OLDER,
    FEED_CLOCK,
    FEED_FORMAT,
    FEED_UNCONFIRMED,
    FEED_DOWNLOAD,
    FEED_NO_SPACE,
    FEED_FAULTS
};

struct feed_head {
    struct feed_signed by;
    uint64_t sequence; /* 0 if there is no feed */
    uint64_t signed_unix_s, expires_unix_s;
};

/* The sequence numbers start over with a new key, so that a thief of the old key cannot use them
 * up. */
bool feed_is_newer(const struct feed_head *feed, const struct feed_head *than);
/* Evaluates a file that has passed feed_verify with the owner's key. */
enum feed_fault feed_evaluate(struct ppn_slice file, const struct feed_head *feed,
                              const struct feed_head *known, uint64_t now_unix_s);

struct feed_record {
    struct ppn_node_id member;
    /* orders the pool's records without a clock; 0 if the member has never checked */
    uint64_t number;
    uint64_t unix_s;
    uint32_t failures; /* consecutive failed checks */
    enum feed_fault fault;
    enum feed_held held; /* how much of the newest feed's release the member has */
};

/* Defines the order in which live members take on the checks. */
bool feed_goes_before(const struct feed_record *a, const struct feed_record *b);

struct feed_duty {
    struct feed_record last; /* the latest record in the pool */
    uint32_t rank;           /* how many members come before this one */
    bool asked;              /* a user is waiting for a check */
    bool lacks_file;
};

/* Returns how long a check must have been due before this member begins it, or a negative number if
 * none is due. Members of later ranks wait longer, and so take over from a member that cannot even
 * write its record. `urgent` skips the first pause. */
int64_t feed_wait_s(const struct feed_duty *duty, bool urgent, uint64_t now_unix_s);
