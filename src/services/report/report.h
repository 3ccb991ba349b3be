// SPDX-License-Identifier: ISC
#pragma once

/* Builds a bug report from the API's answers. It does no I/O, and copies only the fields that
 * report.c lists. openapi.yaml describes the result. */

#include <jansson.h>

/* Each field may be NULL, or have any content. All are borrowed. */
struct report_sources {
    const json_t *status, *selftest;
    const json_t *vms;
    /* The nodes of /v1/nodes. Each may also have the fields "hardware", "findings" and "lines" from
     * its routes, and "missing", a list of sentences that say why some of those could not be read. */
    const json_t *nodes;
    /* The report uses these lists only to learn the names that it must hide. */
    const json_t *people, *devices, *images, *trash;
};

/* Returns NULL if memory runs out. */
json_t *report_make(const struct report_sources *sources);
