// SPDX-License-Identifier: ISC
#pragma once

/* The meters of a machine and of its VMs, and their file (docs/internals/monitoring.md).
 *
 * Minutes are counted on the monotonic clock, so a wall clock that jumps moves no figure and
 * overwrites none. The wall clock only names the minutes, and tells how long the daemon was off. */

#include "base/error.h"
#include "base/slice.h"
#include "base/time.h"
#include "monitor/core/meter.h"

enum {
    FIGURES_FILE_MAX = 64 + (PPN_VMS_MAX + 1) * (32 + 2 * FIGURES_DAY_MINUTES * FIGURES_OF_MACHINE),
    /* A machine without a clock battery starts at the time when it went off. If its clock is put
     * forward this soon, the stored minutes become older. */
    FIGURES_CLOCK_SET_MINUTES = 30
};

struct figures_book {
    int64_t origin_ms; /* an instant plus this is the time of the meters */
    struct figures_meter *machine;
    uint32_t vm_count;
    struct figures_meter *vms[PPN_VMS_MAX];
    struct {
        bool loaded;
        int64_t minute;      /* in which it was loaded */
        int64_t unix_minute; /* in which it was written */
        int64_t off_minutes; /* between the two, as far as known */
    } file;
};

enum ppn_error figures_book_init(struct figures_book *book, struct ppn_instant now,
                                 struct ppn_wall wall) PPN_CHECK;
void figures_book_free(struct figures_book *book);

/* `vms` are all VMs of the machine; others are forgotten. Without memory a new one is left out. */
void figures_book_take(struct figures_book *book, const struct figures_reading *machine,
                       const struct figures_reading *vms, uint32_t vm_count, struct ppn_instant now,
                       struct ppn_wall wall);

/* NULL: it has no figures yet. */
struct figures_meter *figures_book_vm(const struct figures_book *book,
                                      const struct ppn_request_id *id);
/* The same, but it adds a meter. NULL: there is no room. */
struct figures_meter *figures_book_add(struct figures_book *book, const struct ppn_request_id *id);

/* The present minute as the meters count, its end, and its start in minutes since 1970. */
int64_t figures_book_minute(const struct figures_book *book, struct ppn_instant now);
struct ppn_instant figures_book_minute_end(const struct figures_book *book, struct ppn_instant now);
int64_t figures_book_unix_minute(const struct figures_book *book, struct ppn_instant now,
                                 struct ppn_wall wall);

/* ---- book_file.c ---- */

/* Enough for figures_book_write and figures_file_seal. */
size_t figures_file_size(const struct figures_book *book);
void figures_book_write(const struct figures_book *book, struct ppn_instant now,
                        struct ppn_wall wall, struct ppn_writer *writer);
/* Appends the checksum. It is a step of its own, so that another thread can do it. */
void figures_file_seal(struct ppn_writer *writer);

/* For a new book, which an error leaves as it was. VERSION: a later release wrote the file.
 * CORRUPT: it is damaged. */
enum ppn_error figures_book_load(struct figures_book *book, struct ppn_slice file,
                                 struct ppn_instant now, struct ppn_wall wall) PPN_CHECK;
