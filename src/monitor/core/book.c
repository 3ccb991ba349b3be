// SPDX-License-Identifier: ISC
#include "monitor/core/book.h"

#include <stdlib.h>

#include "base/assert.h"

static int64_t time_of(const struct figures_book *book, struct ppn_instant now)
{
    return book->origin_ms + now.ns / 1000000;
}

static int64_t since_1970_ms(struct ppn_wall wall)
{
    static const int64_t max = INT64_C(1) << 52;
    return wall.unix_ms < 0 ? 0 : wall.unix_ms < max ? wall.unix_ms : max;
}

enum ppn_error figures_book_init(struct figures_book *book, struct ppn_instant now,
                                 struct ppn_wall wall)
{
    static const struct ppn_request_id no_vm;
    /* The origin aligns minutes with the wall clock's, and leaves room for a stored day before them. */
    int64_t start_ms = INT64_C(2) * FIGURES_DAY_MINUTES * FIGURES_MINUTE_MS +
                       since_1970_ms(wall) % FIGURES_MINUTE_MS;
    *book = (struct figures_book){.origin_ms = start_ms - now.ns / 1000000,
                                  .machine = figures_meter_new(&no_vm, FIGURES_OF_MACHINE)};
    return book->machine != NULL ? PPN_OK : PPN_ERROR_NO_MEMORY;
}

void figures_book_free(struct figures_book *book)
{
    for (uint32_t i = 0; i < book->vm_count; i++)
        free(book->vms[i]);
    free(book->machine);
    *book = (struct figures_book){0};
}

int64_t figures_book_minute(const struct figures_book *book, struct ppn_instant now)
{
    return time_of(book, now) / FIGURES_MINUTE_MS;
}

struct ppn_instant figures_book_minute_end(const struct figures_book *book, struct ppn_instant now)
{
    return ppn_after(now, ppn_ms(FIGURES_MINUTE_MS - time_of(book, now) % FIGURES_MINUTE_MS));
}

int64_t figures_book_unix_minute(const struct figures_book *book, struct ppn_instant now,
                                 struct ppn_wall wall)
{
    int64_t start_ms = since_1970_ms(wall) - time_of(book, now) % FIGURES_MINUTE_MS;
    return (start_ms + FIGURES_MINUTE_MS / 2) / FIGURES_MINUTE_MS;
}

struct figures_meter *figures_book_vm(const struct figures_book *book,
                                      const struct ppn_request_id *id)
{
    for (uint32_t i = 0; i < book->vm_count; i++)
        if (ppn_request_id_equal(&book->vms[i]->id, id))
            return book->vms[i];
    return NULL;
}

struct figures_meter *figures_book_add(struct figures_book *book, const struct ppn_request_id *id)
{
    struct figures_meter *meter = figures_book_vm(book, id);
    if (meter != NULL || book->vm_count == PPN_VMS_MAX)
        return meter;
    meter = figures_meter_new(id, FIGURES_OF_VM);
    if (meter != NULL)
        book->vms[book->vm_count++] = meter;
    return meter;
}

static void forget_others(struct figures_book *book, const struct figures_reading *vms,
                          uint32_t count)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < book->vm_count; i++) {
        uint32_t at = 0;
        while (at < count && !ppn_request_id_equal(&vms[at].id, &book->vms[i]->id))
            at++;
        if (at < count)
            book->vms[kept++] = book->vms[i];
        else
            free(book->vms[i]);
    }
    book->vm_count = kept;
}

/* Shifts the cells before the minute `end` into the past by `minutes`. */
static void push_back(struct figures_meter *meter, int64_t end, int64_t minutes)
{
    for (int64_t at = end - FIGURES_DAY_MINUTES; at < end; at++)
        for (uint32_t i = 0; i < meter->columns; i++)
            figures_meter_put(meter, at, i,
                              at + minutes < end ? figures_meter_get(meter, at + minutes, i)
                                                 : FIGURES_NO_CELL);
}

static void follow_clock(struct figures_book *book, struct ppn_instant now, struct ppn_wall wall)
{
    int64_t running = figures_book_minute(book, now) - book->file.minute;
    int64_t off = figures_book_unix_minute(book, now, wall) - running - book->file.unix_minute;
    if (!book->file.loaded || running > FIGURES_CLOCK_SET_MINUTES || off <= book->file.off_minutes)
        return;
    push_back(book->machine, book->file.minute, off - book->file.off_minutes);
    for (uint32_t i = 0; i < book->vm_count; i++)
        push_back(book->vms[i], book->file.minute, off - book->file.off_minutes);
    book->file.off_minutes = off;
}

void figures_book_take(struct figures_book *book, const struct figures_reading *machine,
                       const struct figures_reading *vms, uint32_t vm_count, struct ppn_instant now,
                       struct ppn_wall wall)
{
    PPN_ASSERT(vm_count <= PPN_VMS_MAX);
    forget_others(book, vms, vm_count);
    follow_clock(book, now, wall);
    figures_meter_take(book->machine, machine, time_of(book, now));
    for (uint32_t i = 0; i < vm_count; i++) {
        struct figures_meter *meter = figures_book_add(book, &vms[i].id);
        if (meter != NULL)
            figures_meter_take(meter, &vms[i], time_of(book, now));
    }
}
