// SPDX-License-Identifier: ISC
#pragma once

/* Reads a feed, and compares lists of packages. It does no I/O. */

#include "lib/base/json.h"
#include "services/upgrade/core/feed.h"

enum { FEED_MISTAKE_MAX = 224 };

/* All zeros means that there is no feed. */
struct feed {
    struct feed_head head;
    json_t *file;    /* the entire file, as a string */
    json_t *release; /* its fields have the types that the format demands */
    struct ppn_hash hash;
    char mistake[FEED_MISTAKE_MAX]; /* what is wrong in a malformed feed with a valid signature */
};

/* `file` may be any value or NULL. Call feed_clear afterwards, even after a fault. */
enum feed_fault feed_read(json_t *file, const struct feed_key *key, struct feed *feed);
void feed_clear(struct feed *feed);

/* Converts lines with a package name and a version into a JSON object. */
json_t *feed_packages(struct ppn_slice lines);
/* A list of {"name", "from", "to"}. */
json_t *feed_changes(json_t *from, json_t *to);
