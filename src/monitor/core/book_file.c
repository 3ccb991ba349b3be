// SPDX-License-Identifier: ISC

/* The file, with big-endian numbers. Each later version keeps the first two fields and the last.
 *
 *   "PPNF", u32 version, u64 minute since 1970 in which it was written, u32 number of VMs
 *   the machine, then each VM: id, u32 number of rows, rows of u16 cells up to that minute
 *   u64 SipHash of all before */

#include <string.h>

#include "base/hash.h"
#include "monitor/core/book.h"

enum {
    VERSION = 1,
    MAGIC_SIZE = 4,
    HEAD_SIZE = MAGIC_SIZE + 4 + 8 + 4,
    METER_HEAD_SIZE = PPN_REQUEST_ID_SIZE + 4,
    SUM_SIZE = 8
};

static const char magic[] = "PPNF";
static const struct ppn_hash_key no_key;

static size_t meter_size(uint32_t columns, uint32_t rows)
{
    return METER_HEAD_SIZE + sizeof(uint16_t) * columns * rows;
}

size_t figures_file_size(const struct figures_book *book)
{
    return HEAD_SIZE + meter_size(FIGURES_OF_MACHINE, FIGURES_DAY_MINUTES) +
           book->vm_count * meter_size(FIGURES_OF_VM, FIGURES_DAY_MINUTES) + SUM_SIZE;
}

static bool is_gap(const struct figures_meter *meter, int64_t minute)
{
    for (uint32_t i = 0; i < meter->columns; i++)
        if (figures_meter_get(meter, minute, i) != FIGURES_NO_CELL)
            return false;
    return true;
}

static void write_meter(const struct figures_meter *meter, int64_t present,
                        struct ppn_writer *writer)
{
    uint32_t rows = FIGURES_DAY_MINUTES;
    while (rows > 0 && is_gap(meter, present - rows + 1))
        rows--;
    ppn_write(writer, ppn_slice(meter->id.bytes, sizeof(meter->id.bytes)));
    ppn_write_u32(writer, rows);
    for (int64_t minute = present - rows + 1; minute <= present; minute++) {
        uint8_t row[2 * FIGURES_OF_MACHINE], *at = row;
        for (uint32_t i = 0; i < meter->columns; i++) {
            uint16_t cell = figures_meter_get(meter, minute, i);
            *at++ = (uint8_t)(cell >> 8);
            *at++ = (uint8_t)cell;
        }
        ppn_write(writer, ppn_slice(row, (size_t)(at - row)));
    }
}

void figures_book_write(const struct figures_book *book, struct ppn_instant now,
                        struct ppn_wall wall, struct ppn_writer *writer)
{
    int64_t present = figures_book_minute(book, now);
    ppn_write(writer, ppn_slice(magic, MAGIC_SIZE));
    ppn_write_u32(writer, VERSION);
    ppn_write_u64(writer, (uint64_t)figures_book_unix_minute(book, now, wall));
    ppn_write_u32(writer, book->vm_count);
    write_meter(book->machine, present, writer);
    for (uint32_t i = 0; i < book->vm_count; i++)
        write_meter(book->vms[i], present, writer);
}

void figures_file_seal(struct ppn_writer *writer)
{
    ppn_write_u64(writer, ppn_hash64(no_key, ppn_written(writer)));
}

static bool meters_fit(struct ppn_slice meters, uint32_t vm_count)
{
    size_t at = 0;
    for (uint32_t i = 0; i <= vm_count; i++) {
        if (meters.size - at < METER_HEAD_SIZE)
            return false;
        uint32_t rows = ppn_read_u32(meters.data + at + PPN_REQUEST_ID_SIZE);
        if (rows > FIGURES_DAY_MINUTES)
            return false;
        at += meter_size(i == 0 ? FIGURES_OF_MACHINE : FIGURES_OF_VM, rows);
        if (at > meters.size)
            return false;
    }
    return at == meters.size;
}

static void read_rows(struct figures_meter *meter, const uint8_t *at, uint32_t rows, int64_t last)
{
    for (int64_t minute = last - rows + 1; minute <= last; minute++)
        for (uint32_t i = 0; i < meter->columns; i++, at += 2)
            figures_meter_put(meter, minute, i, (uint16_t)(at[0] << 8 | at[1]));
}

static void read_meters(struct figures_book *book, const uint8_t *at, uint32_t vm_count)
{
    for (uint32_t i = 0; i <= vm_count; i++) {
        struct ppn_request_id id;
        uint32_t rows = ppn_read_u32(at + sizeof(id.bytes));
        memcpy(id.bytes, at, sizeof(id.bytes));
        struct figures_meter *meter = i == 0 ? book->machine : figures_book_add(book, &id);
        if (meter != NULL)
            read_rows(meter, at + METER_HEAD_SIZE, rows,
                      book->file.minute - book->file.off_minutes);
        at += meter_size(i == 0 ? FIGURES_OF_MACHINE : FIGURES_OF_VM, rows);
    }
}

enum ppn_error figures_book_load(struct figures_book *book, struct ppn_slice file,
                                 struct ppn_instant now, struct ppn_wall wall)
{
    if (file.size < MAGIC_SIZE + 4 + SUM_SIZE || memcmp(file.data, magic, MAGIC_SIZE) != 0)
        return PPN_ERROR_CORRUPT;
    file.size -= SUM_SIZE;
    if (ppn_hash64(no_key, file) != ppn_read_u64(file.data + file.size))
        return PPN_ERROR_CORRUPT;
    uint32_t version = ppn_read_u32(file.data + MAGIC_SIZE);
    if (version > VERSION)
        return PPN_ERROR_VERSION;
    if (version != VERSION || file.size < HEAD_SIZE)
        return PPN_ERROR_CORRUPT;
    uint64_t written = ppn_read_u64(file.data + MAGIC_SIZE + 4);
    uint32_t vm_count = ppn_read_u32(file.data + HEAD_SIZE - 4);
    struct ppn_slice meters = ppn_slice(file.data + HEAD_SIZE, file.size - HEAD_SIZE);
    if (written > FIGURE_MAX || vm_count > PPN_VMS_MAX || !meters_fit(meters, vm_count))
        return PPN_ERROR_CORRUPT;
    int64_t off = figures_book_unix_minute(book, now, wall) - (int64_t)written;
    book->file.loaded = true;
    book->file.minute = figures_book_minute(book, now);
    book->file.unix_minute = (int64_t)written;
    book->file.off_minutes = off >= 0 ? off : 1; /* the clock went back: unknown */
    read_meters(book, meters.data, vm_count);
    return PPN_OK;
}
