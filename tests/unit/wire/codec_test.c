// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "lib/model/indirect.h"
#include "gossip/gossip_msg.h"
#include "samples.h"
#include "pool/wire/facts.h"
#include "pool/wire/fleet.h"
#include "pool/wire/gossip.h"
#include "pool/wire/log.h"
#include "pool/wire/peer.h"
#include "pool/wire/scan.h"
#include "pool/wire/vm.h"

static struct samples samples;

static void setup(void)
{
    samples_make(&samples);
}

static void teardown(void)
{
    samples_free(&samples);
}

TestSuite(wire_sweep, .init = setup, .fini = teardown);

Test(wire_sweep, every_sample_decodes)
{
    for (uint32_t i = 0; i < samples.count; i++) {
        struct sample *sample = &samples.items[i];
        cr_expect(sample->decode(ppn_slice(sample->bytes, sample->size)) == PPN_OK, "%s %zu",
                  sample->name, sample->size);
    }
}

/* A copy of exactly the cut size, so that reading one byte too many is seen. */
static enum ppn_error decode_cut(const struct sample *sample, size_t size)
{
    uint8_t *copy = malloc(size + 1);
    memcpy(copy, sample->bytes, size);
    copy = realloc(copy, size > 0 ? size : 1);
    enum ppn_error error = sample->decode(ppn_slice(copy, size));
    free(copy);
    return error;
}

Test(wire_sweep, every_truncation_is_an_error)
{
    for (uint32_t i = 0; i < samples.count; i++) {
        struct sample *sample = &samples.items[i];
        size_t stride = sample->size > 4096 ? sample->size / 512 : 1;
        for (size_t size = 0; size < sample->size; size += stride)
            cr_assert(decode_cut(sample, size) != PPN_OK, "%s cut to %zu", sample->name, size);
    }
}

Test(wire_sweep, a_trailing_byte_is_an_error)
{
    for (uint32_t i = 0; i < samples.count; i++) {
        struct sample *sample = &samples.items[i];
        uint8_t *longer = malloc(sample->size + 1);
        memcpy(longer, sample->bytes, sample->size);
        longer[sample->size] = 0;
        cr_assert(sample->decode(ppn_slice(longer, sample->size + 1)) != PPN_OK, "%s",
                  sample->name);
        free(longer);
    }
}

Test(wire_sweep, no_flipped_bit_crashes)
{
    for (uint32_t i = 0; i < samples.count; i++) {
        struct sample *sample = &samples.items[i];
        size_t end = sample->size < 1200 ? sample->size : 1200;
        /* Large samples repeat their rows, and take long to decode. An odd stride meets each bit. */
        size_t stride = sample->size > 4096 ? 7 : 1;
        for (size_t bit = 0; bit < 8 * end; bit += stride) {
            sample->bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
            (void)sample->decode(ppn_slice(sample->bytes, sample->size));
            sample->bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
        }
    }
}

/* The first field of each is the major version. */
Test(wire_sweep, another_major_version_says_so)
{
    for (uint32_t i = 0; i < samples.count; i++) {
        struct sample *sample = &samples.items[i];
        size_t at = sample->bytes[0] == 0xdc ? 3 : 1;
        cr_assert(sample->bytes[at] == 1 || sample->bytes[at] == 2, "%s", sample->name);
        sample->bytes[at] = 3;
        cr_assert(sample->decode(ppn_slice(sample->bytes, sample->size)) == PPN_ERROR_VERSION, "%s",
                  sample->name);
    }
}

/* One more field in the outermost array, as a newer minor version would send it. */
Test(wire_sweep, an_appended_field_is_ignored)
{
    for (uint32_t i = 0; i < samples.count; i++) {
        struct sample *sample = &samples.items[i];
        if (sample->bytes[0] >= 0x9f || sample->size > 512)
            continue;
        uint8_t longer[513];
        memcpy(longer, sample->bytes, sample->size);
        longer[0]++;
        longer[sample->size] = 0xc0;
        cr_assert(sample->decode(ppn_slice(longer, sample->size + 1)) == PPN_OK, "%s",
                  sample->name);
    }
}

static const struct wire_scan_limits strict = {
    .bytes_max = 4096, .items_max = 1000, .depth_max = 4, .minimal = true};

static enum ppn_error scan(const char *bytes, size_t size)
{
    return wire_scan_all(ppn_slice(bytes, size), &strict);
}

#define SCAN(literal) scan(literal, sizeof(literal) - 1)

Test(wire_scan, bombs_of_five_bytes_are_refused)
{
    cr_assert(SCAN("\xdd\xff\xff\xff\xff") == PPN_ERROR_INVALID);     /* array */
    cr_assert(SCAN("\xdf\xff\xff\xff\xff") == PPN_ERROR_INVALID);     /* map */
    cr_assert(SCAN("\xc6\xff\xff\xff\xff") == PPN_ERROR_INVALID);     /* bin */
    cr_assert(SCAN("\xdb\xff\xff\xff\xff") == PPN_ERROR_INVALID);     /* str */
    cr_assert(SCAN("\xc9\xff\xff\xff\xff\x01") == PPN_ERROR_INVALID); /* extension */
}

Test(wire_scan, kinds_outside_the_subset_are_refused)
{
    cr_assert(SCAN("\x80") == PPN_ERROR_INVALID);                 /* {} */
    cr_assert(SCAN("\xca\x00\x00\x00\x00") == PPN_ERROR_INVALID); /* float */
    cr_assert(SCAN("\xc1") == PPN_ERROR_INVALID);
    cr_assert(SCAN("\xd4\x01\x00") == PPN_ERROR_INVALID); /* fixext */
    cr_assert(SCAN("\x92\xc0\xc3") == PPN_OK);
}

Test(wire_scan, only_shortest_forms)
{
    cr_assert(SCAN("\xcc\x7f") == PPN_ERROR_INVALID && SCAN("\xcc\x80") == PPN_OK);
    cr_assert(SCAN("\xcd\x00\xff") == PPN_ERROR_INVALID && SCAN("\xcd\x01\x00") == PPN_OK);
    cr_assert(SCAN("\xce\x00\x00\xff\xff") == PPN_ERROR_INVALID);
    cr_assert(SCAN("\xcf\x00\x00\x00\x00\xff\xff\xff\xff") == PPN_ERROR_INVALID);
    cr_assert(SCAN("\xcf\x00\x00\x00\x01\x00\x00\x00\x00") == PPN_OK);
    cr_assert(SCAN("\xd0\x01") == PPN_ERROR_INVALID); /* a positive number in a signed form */
    cr_assert(SCAN("\xd0\xe0") == PPN_ERROR_INVALID && SCAN("\xd0\xdf") == PPN_OK);
    cr_assert(SCAN("\xd1\xff\x80") == PPN_ERROR_INVALID && SCAN("\xd1\xff\x7f") == PPN_OK);
    cr_assert(SCAN("\xd9\x01x") == PPN_ERROR_INVALID && SCAN("\xa1x") == PPN_OK);
    cr_assert(SCAN("\xc5\x00\x01x") == PPN_ERROR_INVALID && SCAN("\xc4\x01x") == PPN_OK);
    cr_assert(SCAN("\xdc\x00\x01\xc0") == PPN_ERROR_INVALID && SCAN("\x91\xc0") == PPN_OK);
}

Test(wire_scan, depth_items_and_bytes_are_limited)
{
    struct wire_scan_limits few = {.bytes_max = 4, .items_max = 3, .depth_max = 1};
    cr_assert(SCAN("\x91\x91\x91\x91\xc0") == PPN_OK);
    cr_assert(SCAN("\x91\x91\x91\x91\x90") == PPN_ERROR_TOO_BIG);
    cr_assert(wire_scan_all(ppn_slice("\x92\x01\x02", 3), &few) == PPN_OK);
    cr_assert(wire_scan_all(ppn_slice("\x93\x01\x02\x03", 4), &few) == PPN_ERROR_TOO_BIG);
    cr_assert(wire_scan_all(ppn_slice("\xc4\x03zzz", 5), &few) == PPN_ERROR_TOO_BIG);
}

Test(wire_facts, maximal_profile_fits_and_keeps_all_but_image_tags)
{
    uint8_t bytes[WIRE_PROFILE_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct ppn_profile profile = sample_profile(true), back;
    cr_assert(wire_profile_encode(&profile, &writer) == PPN_OK);
    cr_assert(wire_profile_decode(ppn_written(&writer), &back) == PPN_OK);
    cr_assert(back.candidate_count == PPN_ENDPOINTS_MAX && back.label_count == profile.label_count);
    cr_assert(memcmp(back.candidates, profile.candidates, sizeof(back.candidates)) == 0);
    cr_assert(back.image_count >= 1 && back.image_count < PPN_IMAGE_TAGS_MAX);
    /* Without labels every tag fits. */
    profile.label_count = 0;
    writer = ppn_writer(bytes, sizeof(bytes));
    cr_assert(wire_profile_encode(&profile, &writer) == PPN_OK);
    cr_assert(wire_profile_decode(ppn_written(&writer), &back) == PPN_OK);
    cr_assert(back.image_count == PPN_IMAGE_TAGS_MAX);
}

Test(wire_facts, older_nodes_see_no_memory_for_vms_on_arm64)
{
    uint8_t bytes[WIRE_PROFILE_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct ppn_profile profile = {.arch = "aarch64", .memory_total_bytes = 1 << 30}, back;
    cr_assert(wire_profile_encode(&profile, &writer) == PPN_OK);
    cr_assert(wire_profile_decode(ppn_written(&writer), &back) == PPN_OK);
    cr_assert_eq(back.memory_total_bytes, 1 << 30);
    bytes[2] -= 5; /* the count of the fields, of which the last five have nine bytes */
    cr_assert(wire_profile_decode(ppn_slice(bytes, writer.size - 9), &back) == PPN_OK);
    cr_assert_eq(back.memory_total_bytes, 448 << 20);
}

Test(wire_facts, too_many_label_bytes_are_refused)
{
    uint8_t bytes[2 * WIRE_PROFILE_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct ppn_profile profile = sample_profile(false);
    struct wire_settings settings = sample_settings(true);
    profile.label_count = settings.label_count;
    memcpy(profile.labels, settings.labels, sizeof(profile.labels));
    cr_assert(!wire_labels_fit(profile.labels, profile.label_count));
    cr_assert(wire_profile_encode(&profile, &writer) == PPN_ERROR_TOO_BIG);
}

Test(wire_facts, a_bad_name_never_comes_in)
{
    uint8_t bytes[WIRE_PROFILE_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct ppn_profile profile = sample_profile(false), back;
    cr_assert(wire_profile_encode(&profile, &writer) == PPN_OK);
    uint8_t *room = memmem(bytes, writer.size, "room", 4);
    cr_assert(room != NULL);
    *room = '/';
    cr_assert(wire_profile_decode(ppn_written(&writer), &back) == PPN_ERROR_INVALID);
}

Test(wire_facts, golden_load)
{
    static const char golden[] = "\x9f\x01\xcf\x00\x00\x00\x01\x00\x00\x00\x00\xce\x40\x00\x00\x00"
                                 "\xcf\x00\x00\x00\x0c\x80\x00\x00\x00\x02\xcc\xfa\x01\x01\xcc\xff"
                                 "\x00\xcf\x01\x23\x45\x67\x89\xab\xcd\xef\x00\x00\x00\xc4\x00";
    uint8_t bytes[WIRE_LOAD_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct ppn_load load = sample_load(false), back;
    cr_assert(wire_load_encode(&load, &writer) == PPN_OK);
    cr_assert(ppn_slice_equal(ppn_written(&writer), ppn_slice(golden, sizeof(golden) - 1)));
    cr_assert(wire_load_decode(ppn_written(&writer), &back) == PPN_OK);
    cr_assert(back.vm_digest == load.vm_digest && back.power == PPN_POWER_MAINS);
    bytes[0] -= 4; /* as older nodes send it, with nothing after the digest */
    cr_assert(wire_load_decode(ppn_slice(bytes, writer.size - 5), &back) == PPN_OK);
    cr_assert(back.vm_digest == load.vm_digest && back.battery_minutes == 0);
}

Test(wire_facts, a_load_never_names_too_few_indirect_members)
{
    for (uint32_t run = 0; run < 2 * (PPN_INDIRECT_MAX + 2); run++) {
        uint8_t bytes[WIRE_LOAD_MAX], count = (uint8_t)(run / 2);
        struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
        bool maximal = run % 2 == 1;
        struct ppn_load load = sample_load(maximal), back;
        load.indirect = (struct ppn_indirect){};
        for (uint8_t i = 0; i < count; i++)
            ppn_indirect_add(&load.indirect, &(struct ppn_node_id){{i, 7}});

        cr_assert(wire_load_encode(&load, &writer) == PPN_OK);
        cr_assert(wire_load_decode(ppn_written(&writer), &back) == PPN_OK);
        for (uint8_t i = 0; i < count; i++)
            cr_assert(ppn_indirect_has(&back.indirect, &(struct ppn_node_id){{i, 7}}));
        cr_assert_eq(ppn_indirect_has(&back.indirect, &(struct ppn_node_id){{count, 7}}),
                     count > (maximal ? 0 : PPN_INDIRECT_MAX));
        cr_assert_eq(back.vms_off, maximal);
    }
}

Test(wire_facts, sizes_in_the_load_keep_three_digits)
{
    for (uint64_t size = 1; size < UINT64_C(1) << 60; size += size / 3 + 1) {
        uint8_t bytes[WIRE_LOAD_MAX];
        struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
        struct ppn_load load = sample_load(true), back;
        load.space.bytes[size % PPN_SPACE_USES] = size;

        cr_assert(wire_load_encode(&load, &writer) == PPN_OK);
        cr_assert(wire_load_decode(ppn_written(&writer), &back) == PPN_OK);
        uint64_t sent = back.space.bytes[size % PPN_SPACE_USES];
        cr_assert((sent > size ? sent - size : size - sent) <= size / 1000 + (1 << 19));
    }
}

Test(wire_vm, a_spec_comes_back_whole)
{
    static struct ppn_vm_spec spec, back;
    static uint8_t bytes[WIRE_SPEC_MAX];
    for (int maximal = 0; maximal < 2; maximal++) {
        struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
        sample_spec(&spec, maximal);
        cr_assert(wire_spec_encode(&spec, &writer) == PPN_OK);
        cr_assert(wire_spec_decode(ppn_written(&writer), &back) == PPN_OK);
        cr_assert(back.user_data_size == spec.user_data_size);
        cr_assert((back.user_data == NULL) == (spec.user_data == NULL));
        if (back.user_data)
            cr_assert(back.user_data >= bytes && back.user_data < bytes + sizeof(bytes));
        back.user_data = spec.user_data;
        cr_assert(memcmp(&back, &spec, sizeof(spec)) == 0);
    }
}

/* A newer version may append fields and name states that this one does not know. */
Test(wire_vm, an_unknown_state_voids_no_list)
{
    static struct ppn_publications none, published;
    uint8_t bytes[3 * WIRE_VM_INFO_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct ppn_vm_info vms[2] = {sample_vm(false), sample_vm(false)}, back[2];
    uint64_t digest;
    uint32_t count;
    vms[0].status.state = PPN_VM_LOST;
    cr_assert(wire_vm_list_encode(5, vms, 2, &none, &writer) == PPN_OK);
    uint8_t *state = memchr(bytes, PPN_VM_LOST, writer.size);
    cr_assert_not_null(state);
    *state = PPN_VM_UNKNOWN + 9;
    cr_assert(wire_vm_list_decode(ppn_written(&writer), &digest, back, 2, &count, &published) ==
              PPN_OK);
    cr_assert_eq(back[0].status.state, PPN_VM_UNKNOWN);
    cr_assert_eq(back[1].status.state, PPN_VM_RUNNING);
}

/* Else no entry of the log could take the VM from whoever has it by that number. */
Test(wire_vm, the_log_has_room_for_the_number_of_each_assignment)
{
    static struct ppn_publications none, published;
    static const uint8_t high[] = {0xce, 0, 1, 0, 0};
    uint8_t bytes[2 * WIRE_VM_INFO_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct ppn_vm_info vm = sample_vm(false), back;
    uint64_t digest;
    uint32_t count;
    vm.ownership.assignment.attempt = PPN_ATTEMPT_MAX;
    cr_assert(wire_vm_list_encode(5, &vm, 1, &none, &writer) == PPN_OK);
    cr_assert(wire_vm_list_decode(ppn_written(&writer), &digest, &back, 1, &count, &published) ==
              PPN_OK);
    uint8_t *attempt = memmem(bytes, writer.size, "\xcd\xff\xff\xc4\x40", 5);
    cr_assert_not_null(attempt);
    memmove(attempt + sizeof(high), attempt + 3, writer.size - (size_t)(attempt + 3 - bytes));
    memcpy(attempt, high, sizeof(high));
    struct ppn_slice changed = ppn_slice(bytes, writer.size + sizeof(high) - 3);
    cr_assert_neq(wire_vm_list_decode(changed, &digest, &back, 1, &count, &published), PPN_OK);
}

Test(wire_vm, digest_follows_every_visible_change)
{
    static struct ppn_publications published;
    struct ppn_vm_info vms[2] = {sample_vm(false), sample_vm(true)};
    uint64_t before = wire_vm_list_digest(vms, 2, &published);
    cr_assert(before != 0 && wire_vm_list_digest(vms, 0, &published) == 0);
    cr_assert(wire_vm_list_digest(vms, 1, &published) != before);
    published.count = 1;
    cr_assert(wire_vm_list_digest(vms, 2, &published) != before);
    published.count = 0;
    vms[1].status.ready = false;
    cr_assert(wire_vm_list_digest(vms, 2, &published) != before);
}

Test(wire_vm, unprintable_reasons_are_made_printable)
{
    static struct ppn_publications none, published;
    uint8_t bytes[2 * WIRE_VM_INFO_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct ppn_vm_info vm = sample_vm(false), back;
    uint64_t digest;
    uint32_t count;
    memcpy(vm.status.reason, "a\x1b[31m", 7);
    cr_assert(wire_vm_list_encode(5, &vm, 1, &none, &writer) == PPN_OK);
    cr_assert(wire_vm_list_decode(ppn_written(&writer), &digest, &back, 1, &count, &published) ==
              PPN_OK);
    cr_assert(digest == 5 && count == 1);
    cr_assert_str_eq(back.status.reason, "a?[31m");
}

Test(wire_gossip, an_item_keeps_its_bytes_and_its_place)
{
    uint8_t item[GOSSIP_ITEM_SIZE_MAX], bytes[PPN_DATAGRAM_MAX];
    memset(item, 0x3c, sizeof(item));
    struct gossip_packet packet = {.kind = GOSSIP_NEWS, .item_count = 1}, back;
    packet.items[0] = ppn_slice(item, sizeof(item));
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    cr_assert(wire_gossip_encode(&packet, &writer) == PPN_OK);
    cr_assert(writer.size <=
              GOSSIP_ENCODED_HEADER_MAX + GOSSIP_ENCODED_ITEM_OVERHEAD + GOSSIP_ITEM_SIZE_MAX);
    cr_assert(wire_gossip_decode(ppn_written(&writer), &back) == PPN_OK);
    cr_assert(ppn_slice_equal(back.items[0], packet.items[0]));
    cr_assert(back.items[0].data > bytes && back.items[0].data < bytes + sizeof(bytes));
}

Test(wire_sweep, maximal_packets_keep_the_cores_bounds)
{
    for (uint32_t i = 0; i < samples.count; i++)
        if (strcmp(samples.items[i].target, "gossip") == 0)
            cr_expect(samples.items[i].size <= PPN_DATAGRAM_MAX, "%s", samples.items[i].name);
}

Test(wire_fleet, rows_come_back_whole_and_name_their_key)
{
    static uint8_t bytes[WIRE_FLEET_ROW_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct fleet_row row = {.key = {.kind = FLEET_ROW_REQUEST}, .state = 3, .attempt = 2}, back;
    cr_assert(wire_fleet_row_encode(&row, &writer) == PPN_OK);
    cr_assert(wire_fleet_row_decode(ppn_written(&writer), &back) == PPN_OK);
    cr_assert(memcmp(&row, &back, sizeof(row)) == 0);
    /* A hold without an origin is damage. */
    row.key.kind = FLEET_ROW_HOLD;
    writer = ppn_writer(bytes, sizeof(bytes));
    cr_assert(wire_fleet_row_encode(&row, &writer) == PPN_OK);
    cr_assert(wire_fleet_row_decode(ppn_written(&writer), &back) == PPN_ERROR_INVALID);
}

Test(wire_fleet, only_prepare_carries_a_spec)
{
    uint8_t bytes[512];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct fleet_msg message = {.kind = FLEET_MSG_COMMIT, .attempt = 1}, back;
    cr_assert(wire_fleet_encode(&message, &writer) == PPN_OK);
    cr_assert(wire_fleet_decode(ppn_written(&writer), &back) == PPN_OK);
    cr_assert(back.kind == FLEET_MSG_COMMIT && back.spec.size == 0);
    bytes[2] = FLEET_MSG_PREPARE;
    cr_assert(wire_fleet_decode(ppn_written(&writer), &back) == PPN_ERROR_INVALID);
    bytes[2] = 99;
    cr_assert(wire_fleet_decode(ppn_written(&writer), &back) == PPN_ERROR_UNSUPPORTED);
}

Test(wire_peer, golden_ping_and_unknown_kind)
{
    uint8_t bytes[64];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct wire_peer_frame frame = {.kind = WIRE_PEER_PING, .token = 7}, back;
    cr_assert(wire_peer_encode(&frame, &writer) == PPN_OK);
    cr_assert(ppn_slice_equal(ppn_written(&writer),
                              ppn_slice("\x00\x00\x00\x06\x94\x01\x02\x00\x91\x07", 10)));
    bytes[6] = 99;
    bytes[7] = 3;
    cr_assert(wire_peer_decode(ppn_slice(bytes + 4, 6), &back) == PPN_ERROR_UNSUPPORTED);
    cr_assert(back.stream == 3 && (int)back.kind == 99);
}

Test(wire_peer, streams_belong_to_the_side_that_numbers_them)
{
    struct wire_peer_frame want = {.kind = WIRE_PEER_IMAGE_WANT, .stream = 1};
    struct wire_peer_frame data = {.kind = WIRE_PEER_IMAGE_DATA, .stream = 1};
    struct wire_peer_frame ping = {.kind = WIRE_PEER_PING, .stream = 1};
    struct wire_peer_frame bye = {.kind = WIRE_PEER_CLOSE};
    cr_assert(wire_peer_check(&want, true, false) == PPN_OK);
    cr_assert(wire_peer_check(&want, false, false) != PPN_OK);
    cr_assert(wire_peer_check(&want, true, true) != PPN_OK);
    cr_assert(wire_peer_check(&data, false, true) == PPN_OK);
    cr_assert(wire_peer_check(&data, true, true) != PPN_OK);
    cr_assert(wire_peer_check(&data, false, false) != PPN_OK);
    cr_assert(wire_peer_check(&ping, true, true) != PPN_OK);
    cr_assert(wire_peer_check(&bye, true, false) == PPN_OK);
}

Test(wire_peer, image_data_stays_inside_its_file)
{
    uint8_t bytes[256];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct wire_peer_frame frame = {.kind = WIRE_PEER_IMAGE_DATA, .stream = 1}, back;
    frame.image_data.offset = 90;
    frame.image_data.size_bytes = 99;
    frame.image_data.bytes = ppn_slice("0123456789", 10);
    cr_assert(wire_peer_encode(&frame, &writer) == PPN_OK);
    cr_assert(wire_peer_decode(ppn_slice(bytes + 4, writer.size - 4), &back) == PPN_ERROR_INVALID);
}

Test(wire_log, entries_come_back_in_order_and_a_full_batch_stops)
{
    static uint8_t bytes[WIRE_LOG_BATCH_MAX], entry[WIRE_LOG_ENTRY_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct wire_log_batch batch;
    struct wire_log_reader reader;
    struct ppn_slice got;
    uint32_t added = 0;
    wire_log_batch_start(&batch, &writer);
    for (entry[0] = 0; wire_log_batch_add(&batch, ppn_slice(entry, sizeof(entry))); entry[0]++)
        added++;
    cr_assert(added == 7 && wire_log_batch_finish(&batch, true) == PPN_OK);
    cr_assert(wire_log_read_start(&reader, ppn_written(&writer)) == PPN_OK && reader.more);
    for (uint32_t i = 0; i < added; i++)
        cr_assert(wire_log_read_next(&reader, &got) && got.data[0] == i);
    cr_assert(!wire_log_read_next(&reader, &got));
}
