// SPDX-License-Identifier: ISC
/* A member's figures, the file with the day, and the kernel's counters. */

#include "monitor/core/figures_codec.h"

#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "monitor/core/book.h"
#include "monitor/core/proc.h"

union room {
    struct figures_report report;
    uint8_t bytes[sizeof(struct figures_report) + PPN_VMS_MAX * sizeof(struct figures_vm)];
};

static enum ppn_error decode(struct ppn_slice bytes, union room *room)
{
    return wire_figures_decode(bytes, &room->report);
}

static enum ppn_error encode(const union room *room, struct ppn_writer *writer)
{
    return wire_figures_encode(&room->report, writer);
}

/* The input gets its checksum here, which no fuzzer would find. */
static void load_file(struct ppn_slice input)
{
    struct figures_book book;
    struct figures_reading reading = figures_reading_unknown();
    struct ppn_instant now = {1};
    struct ppn_wall wall = {INT64_C(29000000) * FIGURES_MINUTE_MS};
    struct ppn_writer file = ppn_writer(malloc(input.size + 8), input.size + 8);
    PPN_ASSERT(file.data != NULL && figures_book_init(&book, now, wall) == PPN_OK);
    ppn_write(&file, input);
    figures_file_seal(&file);
    if (figures_book_load(&book, ppn_written(&file), now, wall) == PPN_OK) {
        PPN_ASSERT(figures_file_size(&book) <= FIGURES_FILE_MAX);
        uint16_t cell = figures_meter_get(book.machine, figures_book_minute(&book, now), 0);
        PPN_ASSERT(cell == FIGURES_NO_CELL || figures_cell_value(cell) <= FIGURE_MAX);
        wall.unix_ms += INT64_C(10) * FIGURES_MINUTE_MS;
        figures_book_take(&book, &reading, NULL, 0, now, wall);
    }
    figures_book_free(&book);
    free(file.data);
}

static void read_text(struct ppn_slice input)
{
    figures_device_fn *const readers[] = {figures_next_disk, figures_next_interface};
    struct figures_process process;
    struct figures_device device;
    uint64_t ticks = 0;
    uint32_t cpus = 0;
    char *text = strndup(input.size > 0 ? (const char *)input.data : "", input.size);
    PPN_ASSERT(text != NULL);
    PPN_ASSERT(!figures_read_cpu(text, &ticks, &cpus) || cpus > 0);
    (void)figures_read_process(text, &process);
    for (size_t i = 0; i < sizeof(readers) / sizeof(readers[0]); i++)
        for (const char *at = text; readers[i](&at, &device);)
            PPN_ASSERT(device.name[0] != '\0' && strchr(device.name, '/') == NULL);
    free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct ppn_slice input = ppn_slice(data, size);
    FUZZ_ROUND_TRIP(union room, decode, encode, WIRE_FIGURES_MAX, input);
    load_file(input);
    read_text(input);
    return 0;
}
