// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <sodium.h>

#include "lib/base/json.h"
#include "pool/keys/backup_key.h"
#include "services/backup/restic/restic_escrow.h"

static json_t *tag_of(const struct backup_box *box, size_t size)
{
    json_auto_t *hex = ppn_json_hex(box, size);
    return json_sprintf("box1=%s", json_string_value(hex));
}

/* One genuine tag, at a random position among more malformed ones than the result can hold. */
static json_t *bury(const struct backup_box *box, unsigned seed)
{
    json_t *tags = json_pack("[n i s s []]", 1, "box1=\n", "box2=00");
    for (size_t i = 0; i < RESTIC_BOXES_MAX + 64; i++)
        (void)json_array_append_new(tags, tag_of(box, (size_t)rand_r(&seed) % sizeof(*box)));

    (void)json_array_insert_new(tags, (size_t)rand_r(&seed) % json_array_size(tags),
                                tag_of(box, sizeof(*box)));
    return json_pack("[n {si} {so}]", "tags", 1, "tags", tags);
}

Test(escrow, any_password_survives_among_malformed_tags)
{
    cr_assert(sodium_init() >= 0);
    for (unsigned seed = 0; seed <= BACKUP_BOX_CLEAR_MAX; seed += 8) {
        uint8_t phrase[KEYS_SIZE] = {(uint8_t)seed}, password[BACKUP_BOX_CLEAR_MAX] = {0},
                clear[BACKUP_BOX_CLEAR_MAX];
        struct backup_certificate certificate = backup_certificate_from_phrase(phrase);
        struct backup_secret secret;
        struct backup_box box;
        backup_secret_from_phrase(phrase, &secret);
        randombytes_buf_deterministic(password, seed, phrase);
        cr_assert(backup_box_seal(&certificate.key, ppn_slice(password, seed), &box));

        json_auto_t *snapshots = bury(&box, seed), *boxes = json_array();
        restic_escrow_boxes(snapshots, boxes);
        cr_assert_eq(json_array_size(boxes), 1, "seed %u", seed);

        const char *text = json_string_value(json_array_get(boxes, 0));
        cr_assert_eq(ppn_unhex(text, box.bytes, sizeof(box)), PPN_OK);
        cr_assert(backup_box_open(&secret, &box, clear), "seed %u", seed);
        cr_assert_arr_eq(clear, password, sizeof(clear), "seed %u", seed);
    }
}

Test(escrow, the_limit_spans_all_escrows)
{
    const struct backup_box box = {{1}};
    json_auto_t *snapshots = json_pack("[{s[o]}]", "tags", tag_of(&box, sizeof(box)));
    json_auto_t *boxes = json_array();

    for (size_t i = 0; i <= RESTIC_BOXES_MAX; i++)
        restic_escrow_boxes(snapshots, boxes);
    cr_assert_eq(json_array_size(boxes), RESTIC_BOXES_MAX);
}
