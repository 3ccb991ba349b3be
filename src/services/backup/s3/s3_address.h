// SPDX-License-Identifier: ISC
#pragma once

/* Decides which server gets the requests for a bucket. A `url` is http[s]://HOST[:PORT]/BUCKET[/FOLDER],
 * of at most 255 bytes. No I/O. */

enum { S3_URL_TEXT = 384 };

/* Writes the URL without its path. Amazon serves a bucket only in its own region, so one of Amazon's
 * hosts is replaced with that of `region`, which may be "". Returns whether it is such a host. */
bool s3_endpoint(const char *url, const char *region, char endpoint[static S3_URL_TEXT]);

/* Writes the URL that makes restic reach the same bucket. Returns whether that is in one of Amazon's
 * newer regions, which restic may not know. */
bool s3_url_for_restic(const char *url, const char *region, char result[static S3_URL_TEXT]);

/* Moves a bucket from the start of the host name to the start of the path. Returns false if the host
 * has no such part. */
bool s3_move_bucket_to_path(const char *url, char result[static S3_URL_TEXT]);
