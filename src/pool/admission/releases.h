// SPDX-License-Identifier: ISC
#pragma once

/* Records the approved release of PPN OS in the log. It uses a RIGHTS entry whose `node` field
 * holds the *mark* of the release: "ppn-os-1" and the first 24 bytes of its SHA-256, or 24 zeros to
 * approve none. Older versions read it as an entry about a node that is not a member. */

#include "pool/admission/admission.h"

enum { ADMISSION_RELEASE_SIZE = 24 };

struct admission_release {
    uint64_t approval; /* 63 bits that identify the entry, or 0 if no release is approved */
    int64_t time_unix_ms;
    uint8_t hash[ADMISSION_RELEASE_SIZE];
};

/* A zero hash withdraws the approval. */
struct ppn_node_id admission_release_mark(const struct ppn_hash *hash);
/* Returns the hash in a release's mark, or NULL if this is not such a mark. */
const uint8_t *admission_release_in(const struct ppn_node_id *mark);

/* Only the last such entry in the log's order counts. If it is void, no release is approved,
 * because an earlier release may have failed. */
struct admission_release admission_release_approved(const struct admission *log);
bool admission_release_is(const struct admission_release *release, const struct ppn_hash *hash);
/* Whether the release was once approved, and the owner has since withdrawn it or approved another
 * release. */
bool admission_release_withdrawn(const struct admission *log, const struct ppn_hash *hash);

/* The release feed's key is approved in the same way. Its mark is "ppn-fk-1" and the SHA-256 of the
 * key and the address. */
struct ppn_node_id admission_feed_key_mark(struct ppn_hash key);
bool admission_is_feed_key_mark(const struct ppn_node_id *mark);
bool admission_feed_key_is(const struct admission *log, struct ppn_hash key);
