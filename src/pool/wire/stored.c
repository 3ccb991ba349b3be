// SPDX-License-Identifier: ISC
#include "pool/wire/stored.h"

#include "pool/wire/codec.h"

enum {
    STORED_MAJOR = 1,
    SETTINGS_SIZE_MAX = 2 + 2 * WIRE_SIZE_NAME + WIRE_SIZE_BIN32 + WIRE_SIZE_BOOL +
                        WIRE_SIZE_LABELS + 3 + PPN_SEEDS_MAX * WIRE_SIZE_ENDPOINT,
    REACHED_SIZE_MAX = 2 + 1 + PPN_ENDPOINTS_MAX * WIRE_SIZE_ENDPOINT
};

_Static_assert(SETTINGS_SIZE_MAX + 0 <= WIRE_SETTINGS_MAX, "settings always fit");
_Static_assert(REACHED_SIZE_MAX + 0 <= WIRE_REACHED_MAX, "endpoints always fit");

static const struct wire_scan_limits limits = {
    .bytes_max = WIRE_SETTINGS_MAX, .items_max = 256, .depth_max = WIRE_DEPTH_MAX, .minimal = true};

/* The bytes come from this node's disk. So every error is CORRUPT, except a newer major version. */
static enum ppn_error finish_stored(const struct wire_codec *c)
{
    enum ppn_error error = wire_finish(c);
    return error == PPN_OK || error == PPN_ERROR_VERSION ? error : PPN_ERROR_CORRUPT;
}

static void settings_fields(struct wire_codec *c, struct wire_settings *settings)
{
    wire_message(c, STORED_MAJOR, 7);
    wire_name(c, settings->name, true);
    wire_name(c, settings->network_name, true);
    wire_bytes(c, settings->network.bytes, PPN_HASH_SIZE);
    wire_bool(c, &settings->cordoned);
    wire_labels(c, settings->labels, &settings->label_count);
    wire_endpoints(c, settings->seeds, &settings->seed_count, PPN_SEEDS_MAX);
    wire_end(c);
}

enum ppn_error wire_settings_encode(const struct wire_settings *settings, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    settings_fields(&c, (struct wire_settings *)settings);
    return wire_finish(&c);
}

enum ppn_error wire_settings_decode(struct ppn_slice bytes, struct wire_settings *settings)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    *settings = (struct wire_settings){0};
    settings_fields(&c, settings);
    return finish_stored(&c);
}

static void reached_fields(struct wire_codec *c, struct wire_reached *reached)
{
    wire_message(c, STORED_MAJOR, 2);
    wire_endpoints(c, reached->endpoints, &reached->count, PPN_ENDPOINTS_MAX);
    wire_end(c);
}

enum ppn_error wire_reached_encode(const struct wire_reached *reached, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    reached_fields(&c, (struct wire_reached *)reached);
    return wire_finish(&c);
}

enum ppn_error wire_reached_decode(struct ppn_slice bytes, struct wire_reached *reached)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    *reached = (struct wire_reached){0};
    reached_fields(&c, reached);
    return finish_stored(&c);
}
