// SPDX-License-Identifier: ISC
#include "cli/setup/swap_tables.h"

#include <stdio.h>
#include <string.h>

#include "lib/input/text.h"

enum { SOURCE, TARGET, TYPE, OPTIONS, FIELDS };
enum { LINE_MAX_BYTES = SETUP_SWAP_SOURCE_MAX + 160 };

struct line {
    struct ppn_slice raw; /* with its newline, if it has one */
    struct ppn_slice fields[FIELDS];
};

static bool is_blank(uint8_t byte)
{
    return byte == ' ' || byte == '\t' || byte == '\r' || byte == '\n';
}

/* Removes the next line from *rest, and splits it into fields. A comment has no fields. */
static struct line take_line(struct ppn_slice *rest)
{
    const uint8_t *newline = memchr(rest->data, '\n', rest->size);
    size_t size = newline != NULL ? (size_t)(newline - rest->data) + 1 : rest->size;
    struct line line = {.raw = ppn_slice(rest->data, size)};
    for (size_t at = 0, field = 0; field < FIELDS; field++) {
        while (at < size && is_blank(rest->data[at]))
            at++;
        if (at == size || (field == SOURCE && rest->data[at] == '#'))
            break;
        size_t start = at;
        while (at < size && !is_blank(rest->data[at]))
            at++;
        line.fields[field] = ppn_slice(rest->data + start, at - start);
    }
    *rest = ppn_slice(rest->data + size, rest->size - size);
    return line;
}

static bool is(struct ppn_slice field, const char *text)
{
    return field.size > 0 && ppn_slice_equal(field, input_string(text));
}

static void put(struct ppn_writer *out, const char *text)
{
    ppn_write(out, input_string(text));
}

static void end_line(struct ppn_writer *out)
{
    if (out->size > 0 && out->data[out->size - 1] != '\n')
        put(out, "\n");
}

/* Appends noauto to the options, because whichever of "auto" and "noauto" comes last applies. */
static void put_without_auto(struct ppn_writer *out, const struct line *line)
{
    static const char word[] = "noauto";
    struct ppn_slice options = line->fields[OPTIONS];
    struct ppn_slice last = options.size > 0 ? options : line->fields[TYPE];
    size_t head = (size_t)(last.data - line->raw.data) + last.size;
    size_t size = strlen(word);
    bool has = options.size >= size && is(ppn_slice(last.data + last.size - size, size), word);
    ppn_write(out, ppn_slice(line->raw.data, head));
    if (!has)
        put(out, options.size > 0 ? ",noauto" : " noauto");
    ppn_write(out, ppn_slice(line->raw.data + head, line->raw.size - head));
}

bool setup_swap_fstab(struct ppn_slice old, const struct setup_swap_area *area,
                      struct ppn_writer *out)
{
    char device[SETUP_SWAP_NAME_MAX + sizeof("/dev/mapper/")];
    char text[LINE_MAX_BYTES];
    bool listed = false;
    bool has_device = area->name[0] == '\0';
    (void)snprintf(device, sizeof(device), "/dev/mapper/%s", area->name);
    while (old.size > 0) {
        struct line line = take_line(&old);
        bool is_swap = is(line.fields[TYPE], "swap");
        has_device = has_device || (is_swap && is(line.fields[SOURCE], device));
        if (is_swap && (is(line.fields[SOURCE], area->source) ||
                        area->is_meant(area->context, line.fields[SOURCE]))) {
            put_without_auto(out, &line);
            listed = true;
        } else {
            ppn_write(out, line.raw);
        }
    }
    if (!listed) {
        (void)snprintf(text, sizeof(text), "%s none swap noauto 0 0\n", area->source);
        end_line(out);
        put(out, text);
    }
    if (!has_device) {
        (void)snprintf(text, sizeof(text), "%s none swap sw,nofail 0 0\n", device);
        end_line(out);
        put(out, text);
    }
    return listed;
}

void setup_swap_crypttab(struct ppn_slice old, const struct setup_swap_area *area,
                         struct ppn_writer *out)
{
    char text[LINE_MAX_BYTES];
    while (old.size > 0) {
        struct line line = take_line(&old);
        if (!is(line.fields[SOURCE], area->name))
            ppn_write(out, line.raw);
    }
    (void)snprintf(
        text, sizeof(text),
        "%s %s /dev/urandom plain,swap,offset=2048,cipher=aes-xts-plain64,size=512,noauto,nofail\n",
        area->name, area->source);
    end_line(out);
    put(out, text);
}
