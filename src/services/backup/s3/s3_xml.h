// SPDX-License-Identifier: ISC
#pragma once

/* Reads the XML documents and the dates that S3 servers answer with. No I/O. */

#include <jansson.h>
#include <stdint.h>

#include "lib/base/slice.h"

enum {
    S3_XML_MAX = 8 * 1024 * 1024, /* four times a listing of 1,000 objects with the longest names */
    S3_XML_TEXT_MAX = 8192,
    S3_FOREVER = INT32_MAX,
    S3_TIME_TEXT = sizeof("2030-01-31T12:00:00Z")
};

/* Returns a new object that maps the name of each element without children to the array of its
 * texts, in their order. Returns NULL for a document that is malformed, too large, or has a DTD. */
json_t *s3_xml_read(struct ppn_slice document);
/* The text of the first element with this name, or "". */
const char *s3_xml_text(const json_t *elements, const char *name);

/* What a bucket's lifecycle rules do to a repository. */
struct s3_lifecycle {
    uint32_t old_version_days; /* when they delete old versions, or S3_FOREVER */
    bool expires;              /* they delete or hide current objects */
    bool archives;             /* they move current objects to a class that cannot be read */
    bool unreadable;           /* the document is malformed, or in another format */
    uint8_t reserved;
};

/* `folder` is "" or ends with a slash. Filters other than a prefix are assumed to match. The
 * exception is a tag in a rule for current objects, since restic sets no tags. */
struct s3_lifecycle s3_lifecycle_read(struct ppn_slice document, const char *folder);

/* Reads a date in UTC as Unix time, without its fraction of a second. Returns 0 if it is invalid. */
int64_t s3_time_read(const char *text);
void s3_time_text(int64_t unix_s, char text[static S3_TIME_TEXT]);
